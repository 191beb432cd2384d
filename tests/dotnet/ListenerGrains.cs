using Orleans.Concurrency;
using Orleans.EventSourcing;

namespace Tests;

/// <summary>The silo with the name <c>RefusedBy</c> cannot deserialize this object.</summary>
[GenerateSerializer, SerializationCallbacks(typeof(ParcelCheck))]
public sealed record Parcel(string RefusedBy);

public sealed class ParcelCheck(ILocalSiloDetails silo)
{
    public void OnDeserialized(Parcel parcel)
    {
        if (parcel.RefusedBy == silo.Name)
        {
            throw new FormatException("the parcel is unreadable");
        }
    }
}

public interface IDepot : IGrainWithStringKey
{
    Task Take(Parcel parcel);

    [OneWay]
    Task TakeWithoutAnswer(Parcel parcel);

    Task Send(IDepot other, string refusedBy);

    Task<Parcel> Fetch(string refusedBy);
}

public sealed class DepotGrain : Grain, IDepot
{
    public Task Take(Parcel parcel) => Task.CompletedTask;

    public Task TakeWithoutAnswer(Parcel parcel) => Task.CompletedTask;

    public Task Send(IDepot other, string refusedBy) => other.Take(new Parcel(refusedBy));

    public Task<Parcel> Fetch(string refusedBy) => Task.FromResult(new Parcel(refusedBy));
}

public interface ILedger : IGrainWithStringKey
{
    /// <summary><c>Apply</c> throws unless the amount is a number.</summary>
    Task Add(string amount);

    Task Close();
}

[GenerateSerializer]
public sealed class LedgerState
{
    [Id(0)]
    public int Sum { get; set; }

    public void Apply(string amount) => Sum += int.Parse(amount);
}

public class LedgerGrain : JournaledGrain<LedgerState, string>, ILedger
{
    public Task Add(string amount)
    {
        RaiseEvent(amount);
        return ConfirmEvents();
    }

    public Task Close()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

/// <summary>Replays its events only after its activation.</summary>
public sealed class LateLedgerGrain : LedgerGrain
{
    public override Task OnActivateAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
