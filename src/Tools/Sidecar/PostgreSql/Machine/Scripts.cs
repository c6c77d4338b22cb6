namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// A script runs a statement that is not plain, together with the sidecar's own statements around it. It is an iterator
/// that goes on whenever the server has answered. An error ends it. The program's next message waits for that end.
/// </summary>
internal sealed class Scripts(Stay stay, Pipeline pipeline)
{
    private readonly Stack<IEnumerator<Step>> _nested = [];

    /// <summary>Gets true if the script has failed.</summary>
    private Action<bool>? _end;

    private bool _hasFailed;

    public bool IsRunning => _end is not null;

    public void Run(IEnumerable<Step> script, Action<bool>? end = null)
    {
        _nested.Push(script.GetEnumerator());
        (_end, _hasFailed) = (end ?? (static _ => { }), false);
    }

    /// <summary>Returns true if the script waits for the server.</summary>
    public bool Continue()
    {
        while (_end is { } end && !pipeline.AwaitsServer)
        {
            if (_hasFailed || _nested.Count == 0)
            {
                _nested.Clear();
                _end = null;
                end(_hasFailed);
            }
            else
            {
                RunToNextWait();
            }
        }

        return IsRunning;
    }

    /// <summary>The server has sent an error.</summary>
    public void Fail() => _hasFailed = true;

    /// <summary>Fails the script's statement, and the transaction.</summary>
    public Step Reject(string code, string why)
    {
        stay.ToProgram.AddReport("ERROR", code, why);
        stay.Refuse(code, why);
        _hasFailed = pipeline.Skips = true;
        return default;
    }

    /// <summary>Does nothing for null.</summary>
    public Step Reject(SqlStatement? rejected) => rejected is null ? default : Reject(rejected.Code, rejected.Text);

    /// <summary>An inner script begins at once, so that its messages can follow those that were just posted.</summary>
    private void RunToNextWait()
    {
        while (_nested.TryPeek(out IEnumerator<Step>? innermost))
        {
            if (!innermost.MoveNext())
            {
                _nested.Pop();
            }
            else if (innermost.Current.Inner is { } inner)
            {
                _nested.Push(inner.GetEnumerator());
            }
            else
            {
                return;
            }
        }
    }
}

/// <param name="Inner">A script to run first. Without one, the step waits for the server's responses.</param>
internal readonly record struct Step(IEnumerable<Step>? Inner);
