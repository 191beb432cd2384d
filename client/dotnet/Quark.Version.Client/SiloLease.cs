using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Quark.Version.V1;

namespace Quark.Version.Client;

/// <summary>
/// Keeps a silo registered. A background task sends the heartbeats. If the tracker has forgotten the silo, the task
/// registers it again, with its status, its own drain and the standing of its build.
/// </summary>
public sealed class SiloLease : IAsyncDisposable
{
    private static readonly TimeSpan DrainInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan QuickInterval = TimeSpan.FromMilliseconds(100);

    private readonly TrackerClient client;
    private readonly FrozenDictionary<string, CallCounter> counters;
    private readonly CancellationTokenSource stop = new();
    private readonly TaskCompletionSource superseded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Alarm alarm = new();
    private readonly Retry retry;
    private Task? renewing;
    private SiloInfo silo;
    private int weakAnswers; // in a row

    // What the host wants.
    private volatile SiloStatus status;
    private volatile Duration? drainTime;
    private ImmutableDictionary<string, string> labels;

    // What the tracker knows.
    private SiloInfo? record;
    private HeldIncarnation? held;
    private BuildClaim? claim;
    private ImmutableDictionary<string, string> toldLabels;
    private volatile HeartbeatResponse? lastAnswer;
    private volatile bool wasDrainTold;

    // The newest report. Its calls are null after a tracker has accepted it.
    private ulong reportNumber;
    private CallCount[]? reportedCalls;

    /// <summary>Describes the silo. <see cref="StartAsync"/> registers it.</summary>
    /// <remarks>
    /// If the silo names no service, the lease takes QVT_SERVICE.
    /// With a service, it appends QVT_BUILD to the silo's build id.
    /// </remarks>
    public SiloLease(TrackerClient client, SiloInfo silo)
    {
        this.client = client;
        this.silo = new SiloInfo(silo) { InstanceId = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(16)) };
        (this.silo.Service, this.silo.BuildId) = BuildName.WithVariables(silo.Service, silo.BuildId);

        bool hasService = this.silo.Service.Length > 0;
        foreach (AssemblyVersionInfo type in this.silo.ActorTypeVersions.Values)
        {
            if (hasService && type.Version.Length == 0)
            {
                type.Version = "0"; // Reports of calls name the version too.
            }
        }

        status = silo.Status == SiloStatus.Unspecified ? SiloStatus.Active : silo.Status;
        labels = toldLabels = silo.Labels.ToImmutableDictionary();
        counters = silo.ActorTypeVersions.Keys.ToFrozenDictionary(type => type, type => new CallCounter(this, type));

        retry = new Retry(client.Logger, $"lease of silo {silo.SiloId}");
        client.Queries.AddSilo(silo.SiloId);
    }

    /// <summary>Says how busy the silo is, for each heartbeat. A drain ends when this reports no actors.</summary>
    public Func<Activity>? Activity { get; init; }

    /// <summary>Says how well the silo is, for each heartbeat.</summary>
    public Func<Health>? Health { get; init; }

    /// <summary>A call that still runs after this time counts as failed. Default: 30 s.</summary>
    public TimeSpan HangTime
    {
        get;
        init
        {
            if (value <= TimeSpan.Zero)
            {
                throw new ArgumentException($"HangTime is {value}; it must be above zero");
            }
            field = value;
        }
    } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Faster calls are reported as if they took this long, so that small differences do not count. Default: zero.
    /// </summary>
    public TimeSpan FastEnough
    {
        get;
        init
        {
            if (value < TimeSpan.Zero)
            {
                throw new ArgumentException($"FastEnough is {value}; it must not be negative");
            }
            field = value;
        }
    }

    /// <summary>Whether a tracker accepted the last heartbeat.</summary>
    public bool IsConfirmed => lastAnswer is not null;

    /// <summary>The phase of the silo's drain in the answer to the last heartbeat.</summary>
    public DrainPhase DrainPhase => lastAnswer?.DrainPhase ?? DrainPhase.Unspecified;

    /// <summary>
    /// Whether a tracker answers and is still telling callers of a drain, so that new actors may come.
    /// </summary>
    public bool IsAnnouncingDrain => IsConfirmed && (HasUntoldDrain || DrainPhase == DrainPhase.Announced);

    /// <summary>Completes if another process takes the silo id. The lease is then over for good.</summary>
    public Task Superseded => superseded.Task;

    internal MethodVotes Methods { get; } = new();

    /// <summary>Without an answer, the silo cannot know whether its service has an open rollout.</summary>
    internal bool WantsVotes => lastAnswer?.WantsVotes ?? silo.Service.Length > 0;

    private bool HasUntoldDrain => drainTime is not null && !wasDrainTold;

    /// <summary>The counter of one of the silo's actor types.</summary>
    public CallCounter Calls(string actorType) => counters[actorType];

    /// <summary>
    /// Registers the silo. If no tracker answers, it logs a warning, returns, and keeps trying in the background.
    /// </summary>
    /// <exception cref="TrackerException">The tracker refused the silo.</exception>
    public async Task StartAsync(CancellationToken cancel = default)
    {
        ObjectDisposedException.ThrowIf(stop.IsCancellationRequested, this);
        if (renewing is not null)
        {
            throw new InvalidOperationException("The lease was started before");
        }

        TimeSpan pause;
        try
        {
            pause = await RenewAsync(cancel).ConfigureAwait(false);
        }
        catch (TrackerException error) when (error.IsTransient)
        {
            pause = retry.Failed(error);
        }
        renewing = Task.Run(() => KeepRenewingAsync(pause), CancellationToken.None);
    }

    /// <summary>
    /// Moves the status forward to <c>Active</c> or <c>ShuttingDown</c>. It does not wait for the tracker.
    /// </summary>
    public void Advance(SiloStatus next)
    {
        if (next < status || next > SiloStatus.ShuttingDown)
        {
            throw new ArgumentException($"The status cannot go from {status} to {next}", nameof(next));
        }

        status = next;
        RenewNow();
    }

    /// <summary>
    /// Tells the tracker that the silo empties itself within this time. It does not wait for the tracker.
    /// </summary>
    public void Drain(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, TimeSpan.Zero);
        drainTime = time.ToDuration();
        RenewNow();
    }

    /// <summary>
    /// Sets a label of the silo, or removes it if the value is null. It does not wait for the tracker.
    /// </summary>
    /// <returns>
    /// Whether this changed the label. If the tracker refuses the change, the lease logs a warning and goes on.
    /// </returns>
    public bool SetLabel(string key, string? value)
    {
        bool isChanged = ImmutableInterlocked.Update(ref labels, before =>
            value is null ? before.Remove(key) : before.SetItem(key, value)
        );
        if (isChanged)
        {
            RenewNow();
        }
        return isChanged;
    }

    /// <summary>Sends the next heartbeat at once, for example because a watch showed that the silo drains.</summary>
    public void RenewNow() => alarm.Ring();

    /// <summary>Unregisters the silo. If no tracker answers, the lease runs out by itself.</summary>
    public async ValueTask DisposeAsync()
    {
        if (stop.IsCancellationRequested)
        {
            return;
        }

        await stop.CancelAsync().ConfigureAwait(false);
        await (renewing ?? Task.CompletedTask).ConfigureAwait(false);

        lastAnswer = null;
        client.Queries.RemoveSilo(silo.SiloId);
        if (held is null || Superseded.IsCompleted)
        {
            return;
        }

        try
        {
            var request = new UnregisterSiloRequest { SiloId = silo.SiloId, Incarnation = held.Incarnation };
            await client.CallAsync((tracker, call) => tracker.UnregisterSiloAsync(request, call)).ConfigureAwait(false);
        }
        catch (TrackerException error)
        {
            client.Logger.LogWarning(
                "Silo {Silo} could not unregister, so its lease will run out: {Error}",
                silo.SiloId,
                error.Message
            );
        }
    }

    internal CallCount[] TakeReport()
    {
        lock (Methods)
        {
            var ofTypes = counters.Select(type => type.Value.TakeReport(silo.ActorTypeVersions[type.Key].Version));
            return [.. ofTypes.OfType<CallCount>()];
        }
    }

    private async Task KeepRenewingAsync(TimeSpan pause)
    {
        using var untraced = Untraced.Begin();
        while (true)
        {
            await alarm.SleepAsync(pause, stop.Token);
            try
            {
                stop.Token.ThrowIfCancellationRequested();
                pause = await RenewAsync(stop.Token);
                retry.Succeeded();
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (TrackerException error) when (error.Reason == "SUPERSEDED")
            {
                client.Logger.LogError(
                    "Another process has taken the silo id {Silo}. Give each silo an id of its own",
                    silo.SiloId
                );

                lastAnswer = null;
                superseded.SetResult();
                return;
            }
            catch (Exception error)
            {
                lastAnswer = null;
                if (error is TrackerException { Code: StatusCode.NotFound })
                {
                    record = null;
                }
                pause = retry.Failed(error);
            }
        }
    }

    /// <summary>
    /// Tells the tracker what it does not know yet, and sends a heartbeat. Returns when the next one is due.
    /// </summary>
    private async Task<TimeSpan> RenewAsync(CancellationToken cancel)
    {
        if (record is null || record.Status < status)
        {
            record = await RegisterAsync(silo, cancel).ConfigureAwait(false);
        }

        ImmutableDictionary<string, string> wanted = Volatile.Read(ref labels);
        if (wanted != toldLabels)
        {
            await RelabelAsync(wanted, cancel).ConfigureAwait(false);
            toldLabels = wanted;
        }

        if (drainTime is { } time && record.Scheduling != Scheduling.Draining)
        {
            var request = new DrainSiloRequest
            {
                SiloId = silo.SiloId,
                Incarnation = record.Incarnation,
                Timeout = time,
                Why = "the silo stops",
            };
            await client
                .CallAsync((tracker, call) => tracker.DrainSiloAsync(request, call), cancel)
                .ConfigureAwait(false);
            record.Scheduling = Scheduling.Draining;
        }

        TimeSpan leaseTime = record.LeaseTtl.ToTimeSpan();
        lastAnswer = await BeatAsync(record.Incarnation, leaseTime, cancel).ConfigureAwait(false);
        wasDrainTold = record.Scheduling == Scheduling.Draining;
        weakAnswers = IsWeak(lastAnswer, leaseTime) ? weakAnswers + 1 : 0;
        return IsEmptying ? DrainInterval : BeatInterval(leaseTime);
    }

    /// <summary>Whether the answer shows that the tracker could not renew the lease in its store.</summary>
    private static bool IsWeak(HeartbeatResponse answer, TimeSpan leaseTime) =>
        answer.Age is not null || answer.LeaseRemainingMs < leaseTime.TotalMilliseconds / 2;

    /// <summary>After a weak answer, the next tracker must get a heartbeat before the lease runs out.</summary>
    private TimeSpan BeatInterval(TimeSpan leaseTime)
    {
        if (weakAnswers == 0)
        {
            return leaseTime / 3;
        }
        return weakAnswers <= client.Trackers.RoundLength ? QuickInterval : leaseTime / 6;
    }

    private bool IsEmptying => DrainPhase is DrainPhase.Announced or DrainPhase.Unreachable or DrainPhase.Emptying;

    private async Task RelabelAsync(IDictionary<string, string> wanted, CancellationToken cancel)
    {
        SiloInfo relabelled = silo.Clone();
        relabelled.Labels.Clear();
        relabelled.Labels.Add(wanted);

        try
        {
            record = await RegisterAsync(relabelled, cancel).ConfigureAwait(false);
            silo = relabelled;
        }
        catch (TrackerException error) when (!error.IsTransient && error.Reason != "SUPERSEDED")
        {
            client.Logger.LogWarning(
                "Silo {Silo} keeps its labels, because the tracker refuses the new ones: {Error}",
                silo.SiloId,
                error.Message
            );
        }
    }

    private async Task<SiloInfo> RegisterAsync(SiloInfo described, CancellationToken cancel)
    {
        described.Status = status;
        var request = new RegisterSiloRequest
        {
            Silo = described,
            Held = held,
            Claim = claim,
        };
        var answer = await client
            .CallAsync((tracker, call) => tracker.RegisterSiloAsync(request, call), cancel)
            .ConfigureAwait(false);

        held = new HeldIncarnation { Incarnation = answer.Silo.Incarnation, StoreId = answer.Position.StoreId };
        claim = answer.Claim ?? claim;
        if (record?.Status != answer.Silo.Status)
        {
            client.Logger.LogInformation(
                "Silo {Silo} is registered as {Status} in the cluster {Cluster}",
                silo.SiloId,
                answer.Silo.Status,
                client.Cluster
            );
        }
        return answer.Silo;
    }

    private async Task<HeartbeatResponse> BeatAsync(ulong incarnation, TimeSpan leaseTime, CancellationToken cancel)
    {
        // A tracker may have counted a report whose answer was lost.
        // It knows the report by its number, so newer calls must wait.
        if (reportedCalls is null)
        {
            reportedCalls = TakeReport();
            reportNumber++;
        }

        Activity? activity = Activity?.Invoke();
        var request = new HeartbeatRequest
        {
            SiloId = silo.SiloId,
            Incarnation = incarnation,
            Activity = activity,
            Health = Health?.Invoke(),
            // While a drain is only announced, callers may still bring new actors.
            Empty = DrainPhase > DrainPhase.Announced && activity is { Actors: 0 },
            Report = reportNumber,
            Calls = { reportedCalls },
        };

        var answer = await client
            .CallAsync(
                (tracker, call) => tracker.HeartbeatAsync(request, call),
                showsCut: beat => IsWeak(beat, leaseTime),
                longestSilence: leaseTime / 6,
                cancel
            )
            .ConfigureAwait(false);
        reportedCalls = null;
        claim = answer.Claim ?? claim;
        return answer;
    }
}
