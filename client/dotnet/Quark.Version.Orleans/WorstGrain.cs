namespace Quark.Version.Orleans;

/// <summary>
/// Keeps one grain from deciding a rollout. One user who exceeds a limit fails on any build, and may do so many times a
/// second. So the grain of a type that fails most counts at most one failure more than the second worst.
///
/// The rule begins when the silo has served five grains of the type well. Until then, the worst grain may be the only
/// one. Each rollout begins with empty counts. All threads may share the object.
/// </summary>
internal sealed class WorstGrain
{
    private const int LeastServedGrains = 5;

    // If more grains than this fail, no single one decides the rollout.
    private const int MostFailingGrains = 1024;

    private readonly Lock gate = new();
    private volatile Counts counts = new(0);

    public void NoteGoodCall(GrainId grain, ulong rollout)
    {
        if (counts is { HasServedEnough: true } known && known.Rollout == rollout)
        {
            return;
        }

        lock (gate)
        {
            CountsOf(rollout).NoteGoodCall(grain);
        }
    }

    /// <summary>
    /// Returns 0 if the failure counts.
    /// Otherwise it returns how many failures in a row were left out, including this one.
    /// </summary>
    public long NoteFailure(GrainId grain, ulong rollout)
    {
        lock (gate)
        {
            return CountsOf(rollout).NoteFailure(grain);
        }
    }

    private Counts CountsOf(ulong rollout)
    {
        if (counts.Rollout != rollout)
        {
            counts = new(rollout);
        }
        return counts;
    }

    private sealed class Counts(ulong rollout)
    {
        private readonly HashSet<GrainId> served = [];
        private readonly Dictionary<GrainId, long> countedFailures = [];
        private long mostFailures;
        private GrainId? worst; // null: no grain has more counted failures than all others
        private long leftOut;

        public ulong Rollout => rollout;

        public bool HasServedEnough { get; private set; }

        public void NoteGoodCall(GrainId grain)
        {
            served.Add(grain);
            HasServedEnough = served.Count >= LeastServedGrains;
        }

        public long NoteFailure(GrainId grain)
        {
            if (grain == worst && HasServedEnough)
            {
                return ++leftOut;
            }

            long failures = countedFailures.GetValueOrDefault(grain) + 1;
            if (failures > 1 || countedFailures.Count < MostFailingGrains)
            {
                countedFailures[grain] = failures;
            }

            if (failures > mostFailures)
            {
                (worst, mostFailures) = (grain, failures);
            }
            else if (failures == mostFailures)
            {
                worst = null;
            }

            leftOut = 0;
            return 0;
        }
    }
}
