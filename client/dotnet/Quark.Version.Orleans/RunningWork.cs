namespace Quark.Version.Orleans;

/// <summary>An enumeration, or one state's part in a transaction. Both take several calls of a grain.</summary>
internal readonly record struct Session(Guid Id, string? State = null);

/// <summary>What a grain has running between its calls. A move would end it.</summary>
internal sealed class RunningWork
{
    // Null until the first session, because most grains never have one.
    private Dictionary<Session, (long ExpiresMs, bool HasWritten)>? sessions;
    private long nextSweepMs;
    private int timers;

    /// <summary>
    /// The grain has had a transactional call or an enumeration. So each of its running calls may be one.
    /// </summary>
    public bool UsesSessions { get; set; }

    /// <summary>A call has given the grain an observer. Nobody but the grain knows when it drops it.</summary>
    public bool HasObservers { get; set; }

    /// <summary>A timer runs that <c>OnActivateAsync</c> did not start.</summary>
    public bool HasTimers => Volatile.Read(ref timers) > 0;

    public bool HasSessions
    {
        get
        {
            if (sessions is null)
            {
                return false;
            }

            lock (sessions)
            {
                return sessions.Values.Any(session => session.ExpiresMs > Environment.TickCount64);
            }
        }
    }

    public void AddTimer() => Interlocked.Increment(ref timers);

    public void RemoveTimer() => Interlocked.Decrement(ref timers);

    /// <summary>Opens a session or prolongs it. It expires, because a caller that has died never closes it.</summary>
    public void Open(Session session, TimeSpan lifetime, bool writes = false)
    {
        long nowMs = Environment.TickCount64;
        long expiresMs = nowMs + (long)lifetime.TotalMilliseconds;
        lock (LazyInitializer.EnsureInitialized(ref sessions))
        {
            if (nowMs >= nextSweepMs)
            {
                nextSweepMs = expiresMs;
                foreach (var expired in sessions.Where(each => each.Value.ExpiresMs <= nowMs).ToList())
                {
                    sessions.Remove(expired.Key);
                }
            }
            sessions[session] = (expiresMs, writes || sessions.GetValueOrDefault(session).HasWritten);
        }
    }

    public void Close(Session session, bool unlessWritten = false)
    {
        lock (LazyInitializer.EnsureInitialized(ref sessions))
        {
            bool staysOpen = unlessWritten && sessions.GetValueOrDefault(session).HasWritten;
            if (!staysOpen)
            {
                sessions.Remove(session);
            }
        }
    }
}
