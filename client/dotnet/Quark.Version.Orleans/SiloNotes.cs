using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Quark.Version.Orleans;

/// <summary>
/// Tells the tracker of trouble that no count of calls shows, in two labels of the silo. While a silo has the label <c>qvt.hold</c>,
/// no step of its rollouts ends. The status of these rollouts shows the label <c>qvt.warning</c>.
/// </summary>
internal sealed class SiloNotes(Activations activations, TrackerLink link, WebFrontEnd web, IOptions<QuarkVersionOptions> options, ILogger<SiloNotes> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    // A rollout causes a limited number of moves, so it can afford to wait for each slow one.
    private const long SlowMoveMs = 2000;

    // It outlasts the pause after which a silo tries a move again.
    private const long FilterNoteMs = 60_000;

    private readonly CancellationTokenSource stop = new();
    private readonly ConcurrentDictionary<string, long> hangsUntilMs = new();
    private readonly ConcurrentDictionary<string, long> filteredUntilMs = new();

    /// <summary>A silo that uses another grain directory, or null.</summary>
    public SiloAddress? OtherDirectory { get; set; }

    private bool HasNewestBuild => link.Build is { IsTarget: true } or { IsCurrent: true, Service.Rollout: 0 };

    /// <summary>Notes that the placement filters of this type have refused all silos that the tracker wanted for a grain.</summary>
    public void NoteFilter(string actorType) => filteredUntilMs[actorType] = Environment.TickCount64 + FilterNoteMs;

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe<SiloNotes>(ServiceLifecycleStage.Active, _ =>
    {
        Task.Run(WatchAsync, CancellationToken.None).Ignore();
        return Task.CompletedTask;
    }, _ => stop.CancelAsync());

    private static string? Name(ConcurrentDictionary<string, long> untilMs) =>
        untilMs.Where(type => type.Value >= Environment.TickCount64).Select(type => type.Key).Order(StringComparer.Ordinal).Take(3).ToArray() is [_, ..] types
            ? string.Join(", ", types)
            : null;

    private async Task WatchAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (await timer.WaitForNextTickAsync(stop.Token))
        {
            FindHangs();
            Set("qvt.hold", Name(hangsUntilMs) is { } hanging ? $"grains of {hanging} hang in a move or in their activation" : null);
            Set("qvt.warning", OtherDirectory is { } other ? $"it uses another grain directory than the silo at {other.Endpoint}, so grains can run twice"
                : Name(filteredUntilMs) is { } filtered ? $"placement filters keep grains of {filtered} from the silos that a rollout or a drain wants for them"
                : web.IsUnguarded && HasNewestBuild ? "the rollout does not judge its HTTP requests. Set the option WebPort (0 if it serves no users)"
                : null);
        }
    }

    private void FindHangs()
    {
        long nowMs = Environment.TickCount64;
        foreach (var (grain, sinceMs) in activations.InTransit)
        {
            bool isMove = grain.CameByMove || grain.WasAskedToLeave;
            bool hangs = nowMs - sinceMs >= options.Value.MoveTimeout.TotalMilliseconds;
            if ((hangs || (isMove && nowMs - sinceMs >= SlowMoveMs)) && link.RolloutOf(grain.Class) > 0 && (isMove || link.IsTarget(grain.Class)))
            {
                // A time-out ends a hang only until the grain starts again. The step must not end in this gap.
                long untilMs = nowMs + (hangs ? (long)options.Value.HangTime.TotalMilliseconds : SlowMoveMs);
                hangsUntilMs[grain.Class.ActorType] = Math.Max(untilMs, hangsUntilMs.GetValueOrDefault(grain.Class.ActorType));
            }
        }
    }

    private void Set(string label, string? text)
    {
        if (link.Lease.SetLabel(label, text) && text is not null)
        {
            logger.LogWarning("This silo tells the tracker in its label {Label}: {Text}", label, text);
        }
    }
}
