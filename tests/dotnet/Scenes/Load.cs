using System.Collections.Concurrent;

namespace Tests.Scenes;

/// <summary>
/// The users of a scene, and what they got. Each user waits for an answer, so a busy machine gets fewer calls.
/// </summary>
public sealed class Load : IDisposable
{
    private readonly CancellationTokenSource stop = new();
    private readonly ConcurrentQueue<Task> users = new();
    private readonly ConcurrentDictionary<string, int> answersByBuild = new();
    private readonly ConcurrentDictionary<string, int> failuresByMessage = new();

    public int Answers => answersByBuild.Values.Sum();

    public int AnswersOfNewBuild => answersByBuild.GetValueOrDefault(Build.Unchanged.Name);

    public int Failures => failuresByMessage.Values.Sum();

    /// <summary>
    /// Starts users, who together make about <paramref name="perSecond"/> calls a second.
    /// <paramref name="call"/> gets the number of a user, and returns the build that answered.
    /// </summary>
    public void Add(int users, double perSecond, Func<int, Task<string>> call)
    {
        TimeSpan pause = TimeSpan.FromSeconds(users / perSecond);
        foreach (int user in Enumerable.Range(0, users))
        {
            this.users.Enqueue(Task.Run(() => Repeat(() => call(user), pause)));
        }
    }

    /// <summary>Ends the load, and waits for the calls that still run.</summary>
    public async Task Finish()
    {
        await stop.CancelAsync();
        await Task.WhenAll(users).WaitAsync(Wait.Patience);
    }

    public void Dispose() => stop.Cancel();

    public override string ToString() =>
        string.Join(
            '\n',
            answersByBuild
                .Select(each => $"{each.Value} answers of the {each.Key} build")
                .Concat(failuresByMessage.Take(5).Select(each => $"{each.Value} of {Failures} failures: {each.Key}"))
        );

    private async Task Repeat(Func<Task<string>> call, TimeSpan pause)
    {
        await Sleep(pause * Random.Shared.NextDouble());
        while (!stop.IsCancellationRequested)
        {
            try
            {
                Count(answersByBuild, await call());
            }
            catch (Exception error)
            {
                Count(failuresByMessage, error.GetBaseException().Message);
            }
            await Sleep(pause * (0.5 + Random.Shared.NextDouble()));
        }
    }

    private async Task Sleep(TimeSpan time) =>
        await Task.Delay(time, stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static void Count(ConcurrentDictionary<string, int> counts, string key) =>
        counts.AddOrUpdate(key, 1, (_, count) => count + 1);
}
