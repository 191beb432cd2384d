using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Upgrade;

/// <summary>Waits for conditions, long enough for a very busy machine.</summary>
public static class Wait
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static Task Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Until(() => Task.FromResult(condition()), what);

    public static async Task Until(
        Func<Task<bool>> condition,
        [CallerArgumentExpression(nameof(condition))] string what = ""
    )
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            if (waited.Elapsed > Patience)
            {
                throw new TimeoutException($"Waited in vain for {what}");
            }
            await Task.Delay(50);
        }
    }
}
