using System.Buffers.Binary;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>Reads the messages of the program, and decides which may go on.</summary>
internal sealed class ProgramReader(
    Stay stay, Pipeline pipeline, Scripts scripts, Moves moves, SimpleProtocol simple, ExtendedProtocol extended)
{
    private const string ProtocolCode = "08P01";

    /// <summary>SQL is in the input, in a string of twice its size, and in the copy that is kept or sent.</summary>
    private const int SqlCopies = 4;

    /// <inheritdoc cref="SessionMachine.NeededBytes"/>
    public int NeededBytes { get; set; }

    private MemoryBudget.Share Memory => stay.Driver.Start.Memory;

    /// <summary>Takes a part of one message, and returns its length.</summary>
    public int Take(ReadOnlySpan<byte> input) =>
        stay.ProgramRest.Bytes > 0 ? stay.ProgramRest.Take(input, pipeline.ToServer) : TakeHead(input);

    /// <summary>The input is empty.</summary>
    public void ReleaseMemory()
    {
        if (stay.ProgramRest.Bytes == 0 && !pipeline.AwaitsServer)
        {
            Memory.TryResize(Math.Min(Memory.Bytes, stay.Driver.Statements.Bytes));
        }
    }

    /// <param name="unread">All bytes of the program that the machine has not taken.</param>
    public bool HasUnfinishedWork(ReadOnlySpan<byte> unread)
    {
        for (long at = stay.ProgramRest.Bytes; at < unread.Length;)
        {
            ReadOnlySpan<byte> message = unread[(int)at..];
            long length = message.Length < MessageBuffer.HeaderBytes
                ? message.Length
                : 1L + BinaryPrimitives.ReadUInt32BigEndian(message[1..]);
            if ((char)message[0] is not (Frontend.Sync or Frontend.Flush or Frontend.Close or Frontend.Terminate))
            {
                // What follows a join is not for this transaction.
                return !(length > MessageBuffer.HeaderBytes && length <= message.Length
                    && moves.IsOfJoin((char)message[0], message[MessageBuffer.HeaderBytes..(int)length]));
            }

            at += length;
        }

        return pipeline.IsIncomplete;
    }

    /// <inheritdoc cref="SessionMachine.IsRunning"/>
    public bool IsRunning() => (scripts.IsRunning && stay.Driver.IsGreeted) || pipeline.Requests.Any(static one =>
        one is { IsOfProgram: true, Type: Frontend.Query or Frontend.Execute or Frontend.FunctionCall });

    /// <inheritdoc cref="SessionMachine.Leave"/>
    public void Leave(ReadOnlySpan<byte> unread)
    {
        // PostgreSQL would undo a statement whose Sync is missing.
        stay.Violation ??= IsRunning() || (!stay.IsClosed && (pipeline.HasExecuted || HasUnfinishedWork(unread)))
            ? SessionMachine.Interrupted
            : null;
        stay.IsFinished = true;
        stay.Stop(Stay.EndedCode, Attempt.NotOpen);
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
        pipeline.Holds &= pipeline.AwaitsServer;
        if (pipeline.Holds || (scripts.IsRunning && !pipeline.IsCopying) || stay.WantsTurn
            || moves.NextToken is not null || stay.Phase is Phase.Starting or Phase.Closing
            || input.Length < MessageBuffer.HeaderBytes)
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
        string? tooLarge = !hasSql || pipeline.Skips || stay.IsDetached ? null : WhyTooLarge(length);
        bool isRefused = pipeline.Skips || tooLarge is not null
            || (stay.IsDetached && (stay.Driver.Home is null || length > SidecarLimits.ShortMessageBytes));
        int head = MessageBuffer.HeaderBytes + (isRefused ? 0 : (int)Math.Min(length, inspected));
        if (input.Length < head)
        {
            NeededBytes = head;
            return 0;
        }

        Verdict verdict = type == Frontend.Terminate ? Terminate()
            : pipeline.Skips && type != Frontend.Sync ? Verdict.Drop
            : stay.IsDetached && (isRefused || !NeedsNoSession(type, input[..head])) ? AnswerDetached(type)
            : pipeline.IsCopying ? JudgeInCopy(type)
            : tooLarge is not null ? pipeline.RefuseInOrder(Stay.LimitCode, tooLarge)
            : Judge(type, input[..head]);
        if (verdict == Verdict.Wait)
        {
            return 0;
        }

        stay.ProgramRest.Begin((int)length, verdict == Verdict.Pass);
        pipeline.ToServer.Write(verdict == Verdict.Pass ? input[..MessageBuffer.HeaderBytes] : default);
        int taken = stay.ProgramRest.Take(input[MessageBuffer.HeaderBytes..], pipeline.ToServer);
        if (verdict == Verdict.Pass && type is Frontend.CopyDone && scripts.IsRunning && !pipeline.IsSynced)
        {
            pipeline.ToServer.Add(Frontend.Flush); // the program's Sync waits for the script
        }

        return MessageBuffer.HeaderBytes + taken;
    }

    /// <summary>Reserves the memory for a message with SQL, or returns why it cannot.</summary>
    private string? WhyTooLarge(long length)
    {
        long needed = stay.Driver.Statements.Bytes + (length > MessageBuffer.ChunkBytes ? SqlCopies * length : 0);
        return length > SidecarLimits.SqlBytes
                ? $"SQL may have {SidecarLimits.SqlBytes >> 20} MiB. Use parameters or COPY."
            : Memory.TryResize(Math.Max(Memory.Bytes, needed)) ? null
            : Memory.Budget.WhyRejected(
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
        stay.Refuse(ProtocolCode, Why);
        stay.Finish(ProtocolCode, Why);
        return Verdict.Wait;
    }

    private Verdict AnswerDetached(char type)
    {
        if (moves.IsPaused && type is not (Frontend.Sync or Frontend.Flush or Frontend.Close))
        {
            return stay.AskForTurn();
        }

        pipeline.Skips = type is Frontend.Parse or Frontend.Bind or Frontend.Describe or Frontend.Execute;
        if (pipeline.Skips || type is Frontend.Query or Frontend.FunctionCall)
        {
            stay.ToProgram.AddReport("ERROR", stay.Refusal.Code, stay.Refusal.Text);
        }

        if (type is Frontend.Query or Frontend.FunctionCall or Frontend.Sync)
        {
            stay.ToProgram.Add(Backend.ReadyForQuery, [(byte)Backend.Idle]);
        }
        else if (type == Frontend.Close)
        {
            stay.ToProgram.Add(Backend.CloseComplete);
        }

        return Verdict.Drop;
    }

    private Verdict JudgeInCopy(char type)
    {
        if (type is Frontend.CopyDone or Frontend.CopyFail)
        {
            pipeline.IsCopying = false;
            pipeline.Holds = pipeline.Oldest!.Value.EndsWithReady; // a later statement of that query may be a COPY too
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
                return extended.Sync();
            case Frontend.Flush:
                pipeline.IsIncomplete = false;
                return pipeline.IsSynced ? Verdict.Drop : Verdict.Pass;
            case Frontend.CopyData or Frontend.CopyDone or Frontend.CopyFail:
                return Verdict.Drop; // the rest of a COPY that has failed
            case var _ when !stay.HasTurn && !NeedsNoSession(type, message):
                return stay.AskForTurn();
            case Frontend.FunctionCall:
                return simple.CallFunction();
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
            (Frontend.Query, _) when rest.IsEmpty => simple.Query(first, message),
            (Frontend.Parse, { Length: <= SidecarLimits.ShortMessageBytes }) => extended.Parse(first, second, body),
            (Frontend.Bind, _) => extended.Bind(first, second, rest),
            (Frontend.Execute, _) => extended.Execute(first, message),
            (Frontend.Describe or Frontend.Close, [Frontend.Statement, .. string name]) =>
                extended.OfStatement(type, name),
            (Frontend.Describe or Frontend.Close, [Frontend.Portal, .. string name]) => extended.OfPortal(type, name),
            _ => Malformed(),
        };
    }

    private bool NeedsNoSession(char type, ReadOnlySpan<byte> message) =>
        type == Frontend.Close || moves.IsOfJoin(type, message[MessageBuffer.HeaderBytes..]);
}
