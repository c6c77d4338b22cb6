using System.Buffers.Binary;

namespace Ccr.Sidecar;

/// <content>Reads the messages of the program, and decides which may go on.</content>
internal sealed partial class SessionMachine
{
    /// <summary>SQL is in the input, in a string of twice its size, and in the copy that is kept or sent.</summary>
    private const int SqlCopies = 4;

    private enum Verdict
    {
        Wait,
        Pass,
        Drop,
    }

    /// <summary>The size of a message that has to be read as a whole, if the last input ended in one. Else 0.</summary>
    public int NeededBytes { get; private set; }

    /// <summary>Returns the number of bytes that it has taken. The others have to be offered again.</summary>
    public int FromProgram(ReadOnlySpan<byte> input)
    {
        NeededBytes = 0;
        int taken = 0;
        while (!IsFinished && taken < input.Length && ToServer.HasRoom && ToProgram.HasRoom)
        {
            Phase before = _phase;
            int step = _programRest.Bytes > 0 ? _programRest.Take(input[taken..], ToServer) : TakeHead(input[taken..]);
            Advance();
            taken += step;
            if (step == 0 && _phase == before)
            {
                break;
            }
        }

        if (taken == input.Length && _programRest.Bytes == 0 && !AwaitsServer)
        {
            _start.Memory.TryResize(Math.Min(_start.Memory.Bytes, _statements.Bytes));
        }

        return taken;
    }

    /// <summary>The largest body of a message, and how much of it is inspected. The rest streams through.</summary>
    private static (int Limit, int Inspected) SizesOf(char type) => type switch
    {
        Frontend.Query or Frontend.Parse => (SidecarLimits.SqlBytes, SidecarLimits.SqlBytes),
        Frontend.Bind => (1 << 30, SidecarLimits.ShortMessageBytes),
        Frontend.CopyData or Frontend.FunctionCall => (1 << 30, 0),
        Frontend.Execute or Frontend.Describe or Frontend.Close or Frontend.CopyFail =>
            (SidecarLimits.ShortMessageBytes, SidecarLimits.ShortMessageBytes),
        Frontend.Sync or Frontend.Flush or Frontend.CopyDone or Frontend.Terminate => (0, 0),
        _ => (-1, 0),
    };

    private int TakeHead(ReadOnlySpan<byte> input)
    {
        _holds &= AwaitsServer;
        if (_holds || (IsInScript && !_isCopying) || WantsTurn || NextToken is not null
            || _phase is Phase.Starting or Phase.Closing || input.Length < MessageBuffer.HeaderBytes)
        {
            return 0;
        }

        char type = (char)input[0];
        long length = (long)BinaryPrimitives.ReadInt32BigEndian(input[1..]) - sizeof(int);
        (int limit, int inspected) = SizesOf(type);
        bool hasSql = type is Frontend.Query or Frontend.Parse;
        if (length < 0 || (length > limit && !hasSql))
        {
            Malformed();
            return 0;
        }

        // A message that will be dropped is not collected first.
        string? tooLarge = !hasSql || _skips || IsDetached ? null : WhyTooLarge(length);
        bool isRefused = _skips || tooLarge is not null
            || (IsDetached && (_home is null || length > SidecarLimits.ShortMessageBytes));
        int head = MessageBuffer.HeaderBytes + (isRefused ? 0 : (int)Math.Min(length, inspected));
        if (input.Length < head)
        {
            NeededBytes = head;
            return 0;
        }

        Verdict verdict = type == Frontend.Terminate ? Terminate()
            : _skips && type != Frontend.Sync ? Verdict.Drop
            : IsDetached && (isRefused || !NeedsNoSession(type, input[..head])) ? AnswerDetached(type)
            : _isCopying ? JudgeInCopy(type)
            : tooLarge is not null ? RefuseInOrder(LimitCode, tooLarge)
            : Judge(type, input[..head]);
        if (verdict == Verdict.Wait)
        {
            return 0;
        }

        _programRest = new((int)length, verdict == Verdict.Pass);
        ToServer.Write(_programRest.Passes ? input[..MessageBuffer.HeaderBytes] : default);
        int taken = MessageBuffer.HeaderBytes + _programRest.Take(input[MessageBuffer.HeaderBytes..], ToServer);
        if (verdict == Verdict.Pass && type is Frontend.CopyDone && IsInScript && !_isSynced)
        {
            ToServer.Add(Frontend.Flush); // the program's Sync waits for the script
        }

        return taken;
    }

    /// <summary>Reserves the memory for a message with SQL, or returns why it cannot.</summary>
    private string? WhyTooLarge(long length)
    {
        MemoryBudget.Share memory = _start.Memory;
        long needed = _statements.Bytes + (length > MessageBuffer.ChunkBytes ? SqlCopies * length : 0);
        return length > SidecarLimits.SqlBytes
                ? $"SQL may have {SidecarLimits.SqlBytes >> 20} MiB. Use parameters or COPY."
            : memory.TryResize(Math.Max(memory.Bytes, needed)) ? null
            : memory.Budget.WhyRejected(
                $"SQL of {length} bytes, which counts {SqlCopies} times, and the connection's prepared statements");
    }

    private Verdict Terminate()
    {
        Leave(unread: default);
        return Verdict.Drop;
    }

    private Verdict Malformed()
    {
        const string Why = "The driver has sent a message that PostgreSQL's protocol does not allow here.";
        Refuse(ProtocolCode, Why);
        Finish(ProtocolCode, Why);
        return Verdict.Wait;
    }

    private Verdict AnswerDetached(char type)
    {
        if (_isPaused && type is not (Frontend.Sync or Frontend.Flush or Frontend.Close))
        {
            return AskForTurn();
        }

        _skips = type is Frontend.Parse or Frontend.Bind or Frontend.Describe or Frontend.Execute;
        if (_skips || type is Frontend.Query or Frontend.FunctionCall)
        {
            ToProgram.AddReport("ERROR", _refusal.Code, _refusal.Text);
        }

        if (type is Frontend.Query or Frontend.FunctionCall or Frontend.Sync)
        {
            ToProgram.Add(Backend.ReadyForQuery, [(byte)Backend.Idle]);
        }
        else if (type == Frontend.Close)
        {
            ToProgram.Add(Backend.CloseComplete);
        }

        return Verdict.Drop;
    }

    private Verdict JudgeInCopy(char type)
    {
        if (type is Frontend.CopyDone or Frontend.CopyFail)
        {
            _isCopying = false;
            _holds = _requests.Peek().EndsWithReady; // a later statement of that query may be a COPY too
        }

        // The server ignores a Sync during a COPY, unless the COPY has already failed. Dropping it leaves no doubt.
        return type switch
        {
            Frontend.CopyData or Frontend.CopyDone or Frontend.CopyFail => Verdict.Pass,
            Frontend.Sync or Frontend.Flush => Verdict.Drop,
            _ => Malformed(),
        };
    }

    private Verdict Judge(char type, ReadOnlySpan<byte> message)
    {
        switch (type)
        {
            case Frontend.Sync:
                return Sync();
            case Frontend.Flush:
                _exchange.IsIncomplete = false;
                return _isSynced ? Verdict.Drop : Verdict.Pass;
            case Frontend.CopyData or Frontend.CopyDone or Frontend.CopyFail:
                return Verdict.Drop; // the rest of a COPY that has failed
            case var _ when !HasTurn && !NeedsNoSession(type, message):
                return AskForTurn();
            case Frontend.FunctionCall:
                return CallFunction();
        }

        ReadOnlySpan<byte> body = message[MessageBuffer.HeaderBytes..], rest = body;
        string second = "";
        if (!MessageBuffer.TryReadText(ref rest, out string first)
            || (type is Frontend.Parse or Frontend.Bind && !MessageBuffer.TryReadText(ref rest, out second)))
        {
            return Malformed();
        }

        return (type, first) switch
        {
            (Frontend.Query, _) when rest.IsEmpty => IsHome ? QueryAtHome(first) : Query(first, message),
            (Frontend.Parse, { Length: <= SidecarLimits.ShortMessageBytes }) => Parse(first, second, body),
            (Frontend.Bind, _) => Bind(first, second, rest),
            (Frontend.Execute, _) => Execute(first, message),
            (Frontend.Describe or Frontend.Close, [Frontend.Statement, .. string name]) => OfStatement(type, name),
            (Frontend.Describe or Frontend.Close, [Frontend.Portal, .. string name]) => OfPortal(type, name),
            _ => Malformed(),
        };
    }

    /// <summary>After an error in the savepoint, the server would skip the call without a Sync before it.</summary>
    private Verdict CallFunction()
    {
        if (!IsHome && !IsInOwnTransaction)
        {
            if (MustWait())
            {
                return Verdict.Wait;
            }

            BeginImplicit();
            Ask();
            _holds = true;
        }

        (_exchange, _session.HasSnapshot) = (default, true);
        return Pass(new(Frontend.FunctionCall, Sender.Program));
    }

    private bool NeedsNoSession(char type, ReadOnlySpan<byte> message) =>
        type == Frontend.Close || IsOfJoin(type, message[MessageBuffer.HeaderBytes..]);

    private Verdict Pass(Request request)
    {
        Expect(request);
        return Verdict.Pass;
    }

    /// <summary>Returns true if the program's message has to wait for the responses to earlier ones.</summary>
    private bool MustWait()
    {
        if (AwaitsServer && !_isSynced)
        {
            ToServer.Add(Frontend.Flush);
        }

        return _holds = AwaitsServer;
    }

    /// <summary>The message stays in the input, and gets its error when the machine is detached.</summary>
    private Verdict RefuseInOrder(string code, string why)
    {
        if (!MustWait())
        {
            Refuse(code, why);
        }

        return Verdict.Wait;
    }

    private Verdict Sync()
    {
        bool endsTransaction = !_skips && MustEndImplicitTransaction;
        if (endsTransaction && MustWait())
        {
            return Verdict.Wait;
        }

        bool releases = _own.IsImplicit && !_skips;
        (_skips, _exchange) = (false, default);
        if (endsTransaction)
        {
            Run(CommitOwn(), EndWithReady);
        }
        else if (AwaitsServer || !_isSynced)
        {
            if (releases)
            {
                ReleaseImplicit(Sender.Own);
            }

            _holds |= _own.IsImplicit;
            return Pass(new(Frontend.Sync, Sender.Program));
        }
        else
        {
            AddReady();
        }

        return Verdict.Drop;
    }
}
