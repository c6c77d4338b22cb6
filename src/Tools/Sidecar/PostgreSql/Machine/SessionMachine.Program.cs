using System.Buffers.Binary;

namespace Ccr.Sidecar;

/// <content>The messages of the program.</content>
internal sealed partial class SessionMachine
{
    /// <summary>The statements and portals that are not plain, by their names as in <see cref="Leftovers"/>.</summary>
    private readonly Dictionary<string, SqlStatement> _special = new(StringComparer.Ordinal);

    private enum Verdict
    {
        Wait,
        Pass,
        Drop,
    }

    /// <summary>True if the last input ended in a message that has to be read as a whole.</summary>
    public bool NeedsMoreOfMessage { get; private set; }

    /// <summary>Returns the number of bytes that it has taken. The others have to be offered again.</summary>
    public int FromProgram(ReadOnlySpan<byte> input)
    {
        NeedsMoreOfMessage = false;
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

        return taken;
    }

    /// <summary>The largest body of a message, and how much of it is inspected. The rest streams through.</summary>
    private static (int Limit, int Inspected) SizesOf(char type) => type switch
    {
        'Q' or 'P' => (SidecarLimits.SqlBytes, SidecarLimits.SqlBytes),
        'B' => (1 << 30, SidecarLimits.ShortMessageBytes),
        'd' or 'F' => (1 << 30, 0),
        'E' or 'D' or 'C' or 'f' => (SidecarLimits.ShortMessageBytes, SidecarLimits.ShortMessageBytes),
        'S' or 'H' or 'c' or 'X' => (0, 0),
        _ => (-1, 0),
    };

    private int TakeHead(ReadOnlySpan<byte> input)
    {
        _holds &= AwaitsServer;
        if (_holds || _phase is Phase.Starting or Phase.Closing || input.Length < MessageBuffer.HeaderBytes)
        {
            return 0;
        }

        char type = (char)input[0];
        long length = (long)BinaryPrimitives.ReadInt32BigEndian(input[1..]) - sizeof(int);
        (int limit, int inspected) = SizesOf(type);
        bool isTooLong = type is 'Q' or 'P' && length > limit;
        if (length < 0 || (length > limit && !isTooLong))
        {
            Malformed();
            return 0;
        }

        // A message that will be dropped is not collected first.
        bool isRefused = _skips || IsDetached || isTooLong;
        int head = MessageBuffer.HeaderBytes + (isRefused ? 0 : (int)Math.Min(length, inspected));
        if (input.Length < head)
        {
            NeedsMoreOfMessage = true;
            return 0;
        }

        Verdict verdict = type == 'X' ? Terminate()
            : _skips && type != 'S' ? Verdict.Drop
            : IsDetached ? AnswerDetached(type)
            : _isCopying ? JudgeInCopy(type)
            : isTooLong ? RefuseInOrder("54000", $"SQL may have {limit >> 20} MiB. Use parameters or COPY.")
            : Judge(type, input[..head]);
        if (verdict == Verdict.Wait)
        {
            return 0;
        }

        _programRest = new((int)length, verdict == Verdict.Pass);
        ToServer.Write(_programRest.Passes ? input[..MessageBuffer.HeaderBytes] : default);
        return MessageBuffer.HeaderBytes + _programRest.Take(input[MessageBuffer.HeaderBytes..], ToServer);
    }

    private Verdict Terminate()
    {
        Leave();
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
        if (type is 'Q' or 'F' or 'P' or 'B' or 'D' or 'E')
        {
            ToProgram.AddReport("ERROR", _refusal.Code, _refusal.Text);
        }

        _skips = type is 'P' or 'B' or 'D' or 'E';
        if (type is 'Q' or 'F' or 'S')
        {
            ToProgram.Add('Z', "I");
        }
        else if (type == 'C')
        {
            ToProgram.Add('3');
        }

        return Verdict.Drop;
    }

    private Verdict JudgeInCopy(char type)
    {
        if (type is 'c' or 'f')
        {
            _isCopying = false;
            _holds = _requests.Peek().EndsWithReady; // a later statement of that query may be a COPY too
        }

        // The server ignores a Sync during a COPY, unless the COPY has already failed. Dropping it leaves no doubt.
        return type is 'd' or 'c' or 'f' ? Verdict.Pass : type is 'S' or 'H' ? Verdict.Drop : Malformed();
    }

    private Verdict Judge(char type, ReadOnlySpan<byte> message)
    {
        switch (type)
        {
            case 'S':
                return Sync();
            case 'H':
                return _isSynced ? Verdict.Drop : Verdict.Pass;
            case 'd' or 'c' or 'f':
                return Verdict.Drop; // the rest of a COPY that has failed
            case 'F':
                return Pass(type);
        }

        ReadOnlySpan<byte> body = message[MessageBuffer.HeaderBytes..];
        string second = "";
        if (!MessageBuffer.TryReadText(ref body, out string first)
            || (type is 'P' or 'B' && !MessageBuffer.TryReadText(ref body, out second)))
        {
            return Malformed();
        }

        return type switch
        {
            'Q' => body.IsEmpty ? Query(first) : Malformed(),
            'P' => Define('P', "S" + first, Classify(second)),
            'B' => Define('B', "P" + first, _special.GetValueOrDefault("S" + second, SqlStatement.Plain)),
            'E' => Execute(_special.GetValueOrDefault("P" + first, SqlStatement.Plain), message),
            _ => DescribeOrClose(type, first),
        };
    }

    private SqlStatement Classify(string sql)
    {
        bool isStandard = _start.Parameters.GetValueOrDefault("standard_conforming_strings") != "off";
        SqlStatement statement = SqlStatement.Of(sql, isStandard, _start.Level);

        // An earlier statement of a pipeline may have changed what a backslash means. The server reports that later.
        bool isInDoubt = (AwaitsServer || !_isSynced) && sql.Contains('\\', StringComparison.Ordinal);
        return isInDoubt && statement.IsForServer
            && SqlStatement.Of(sql, !isStandard, _start.Level) is { IsForServer: false } other ? other : statement;
    }

    private Verdict Pass(char type, string? name = null)
    {
        Expect(new(type, Sender.Program, name));
        return Verdict.Pass;
    }

    /// <summary>Returns true if the program's message has to wait for the responses to earlier ones.</summary>
    private bool MustWait()
    {
        if (AwaitsServer && !_isSynced)
        {
            ToServer.Add('H');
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
        _skips = false;
        if (AwaitsServer || !_isSynced)
        {
            return Pass('S');
        }

        AddReady();
        return Verdict.Drop;
    }

    private Verdict Query(string sql)
    {
        SqlStatement statement = Classify(sql);
        Verdict verdict = statement.IsForServer ? Pass('Q') : RunOwn(statement, Sender.OwnQuery);
        if (verdict != Verdict.Wait)
        {
            // A query destroys the unnamed statement and the unnamed portal.
            _special.Remove("S");
            _special.Remove("P");
        }

        return verdict;
    }

    /// <summary>Handles Parse and Bind.</summary>
    private Verdict Define(char type, string name, SqlStatement statement)
    {
        if (statement.Kind == SqlKind.Rejected)
        {
            return RefuseInOrder(RejectedCode, statement.Text);
        }

        if (name.Length > SidecarLimits.ShortMessageBytes)
        {
            return Malformed();
        }

        if (_special.Count + (_hasClosedLeftovers ? Leftovers.Names.Count : 0) >= SidecarLimits.Names)
        {
            return RefuseInOrder(
                "54000", $"A connection may have {SidecarLimits.Names} prepared statements and portals. Close some.");
        }

        if (!statement.IsForServer && MustWait())
        {
            return Verdict.Wait;
        }

        _special.Remove(name);
        if (statement.Kind != SqlKind.Plain)
        {
            _special[name] = statement;
        }

        if (!statement.IsForServer)
        {
            ToProgram.Add(type == 'P' ? '1' : '2');
            return Verdict.Drop;
        }

        return Pass(type, name.Length > 1 ? name : null);
    }

    private Verdict Execute(SqlStatement statement, ReadOnlySpan<byte> message)
    {
        if (!statement.IsForServer)
        {
            return RunOwn(statement, Sender.OwnExecute);
        }

        Pass('E');
        if (statement.Kind != SqlKind.Copy)
        {
            return Verdict.Pass;
        }

        // The next message waits until the server has shown whether the COPY takes data.
        ToServer.Write(message);
        MustWait();
        return Verdict.Drop;
    }

    private Verdict DescribeOrClose(char type, string name)
    {
        if (_special.GetValueOrDefault(name, SqlStatement.Plain).IsForServer)
        {
            _ = type == 'C' && _special.Remove(name);
            return Pass(type, type == 'C' ? name : null);
        }

        if (MustWait())
        {
            return Verdict.Wait;
        }

        if (type == 'D' && name[0] == 'S')
        {
            ToProgram.Add('t', "\0\0");
        }

        _ = type == 'C' && _special.Remove(name);
        ToProgram.Add(type == 'C' ? '3' : 'n');
        return Verdict.Drop;
    }
}
