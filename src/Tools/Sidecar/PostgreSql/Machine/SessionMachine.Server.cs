using System.Buffers.Binary;

namespace Ccr.Sidecar;

/// <content>The messages of the server.</content>
internal sealed partial class SessionMachine
{
    /// <summary>An error's code and message come first. Its details may be as long as a row.</summary>
    private const int InspectedBytes = 16 << 10;

    private const string Unexpected = "The database has sent a message that the sidecar did not expect.";

    /// <summary>True if the oldest request has had an error, and awaits its ReadyForQuery.</summary>
    private bool _hasRequestFailed;

    /// <summary>Returns the number of bytes that it has taken. The others have to be offered again.</summary>
    public int FromServer(ReadOnlySpan<byte> input)
    {
        int taken = 0;
        while (!IsBroken && taken < input.Length && ToProgram.HasRoom)
        {
            int step = _serverRest.Bytes > 0
                ? _serverRest.Take(input[taken..], ToProgram)
                : TakeServerHead(input[taken..]);
            if (step == 0)
            {
                break;
            }

            taken += step;
            Advance();
        }

        return taken;
    }

    private int TakeServerHead(ReadOnlySpan<byte> input)
    {
        if (input.Length < MessageBuffer.HeaderBytes)
        {
            return 0;
        }

        char type = (char)input[0];
        long length = (long)BinaryPrimitives.ReadInt32BigEndian(input[1..]) - sizeof(int);
        if (length < 0)
        {
            Break(Unexpected);
            return 0;
        }

        Request request = _requests.TryPeek(out Request oldest) ? oldest : new('\0', Sender.Sidecar);
        bool isInspected = type is 'E' or 'S' or 'C' or 'Z' || request.Sender == Sender.Startup;
        int head = MessageBuffer.HeaderBytes + (isInspected ? (int)Math.Min(length, InspectedBytes) : 0);
        if (input.Length < head)
        {
            return 0;
        }

        bool isOpen = !IsFinished;
        bool passes = Receive(type, input[MessageBuffer.HeaderBytes..head], request) && isOpen;
        ToProgram.Write(passes ? input[..head] : default);
        _serverRest = new((int)length - (head - MessageBuffer.HeaderBytes), passes);
        return head;
    }

    /// <summary>Returns true if the program gets the message.</summary>
    private bool Receive(char type, ReadOnlySpan<byte> body, Request request)
    {
        switch (type)
        {
            case 'N' or 'A':
                return request.Sender != Sender.Startup;
            case 'S':
                return ReceiveParameter(body, request);
            case 'E':
                return ReceiveError(ServerError.Of(body), request);
            case 'Z':
                ReceiveReady(body, request);
                return false;
            case 'C' when body.SequenceEqual("COMMIT\0"u8) || body.SequenceEqual("PREPARE TRANSACTION\0"u8):
                EndBranch();
                return false;
            case 'D' when request.Sender == Sender.Startup:
                ReceiveShown(body);
                return false;
            case 'G' when _requests.Count == 1 && _holds && request.Sender == Sender.Program:
                (_isCopying, _holds) = (true, false);
                return true;
        }

        if (request.Type == '\0' || type is 'G' or 'W')
        {
            Break(Unexpected);
            return false;
        }

        if (_hasLeft && type is 'C' or 's' or 'V' && request.Sender is not (Sender.Sidecar or Sender.Startup))
        {
            Violation ??= Interrupted;
        }

        if ((request.Type, type) is ('P', '1') or ('B', '2') or ('C', '3') or ('D', 'T' or 'n')
            or ('E', 'C' or 'I' or 's'))
        {
            _requests.Dequeue();
            NoteName(request);
        }

        return request.Sender == Sender.Program;
    }

    private bool ReceiveError(ServerError error, Request request)
    {
        Error = error.Code == ServerError.InFailedTransaction ? Error ?? error : error;
        _isCopying = false;
        if (error.EndsSession || request.Type == '\0')
        {
            IsFinished = true;
            Break("The database has ended the session.");
            return true;
        }

        if (request.EndsWithReady)
        {
            _hasRequestFailed = true;
            if (request.Sender == Sender.Startup)
            {
                Finish(error.Code, $"A startup parameter was not set: {error.Message}");
            }

            return request.Sender is not (Sender.Sidecar or Sender.Startup);
        }

        // The server drops all messages up to the next Sync.
        while (_requests.TryPeek(out Request skipped) && skipped.Type != 'S')
        {
            _requests.Dequeue();
        }

        _skips = _requests.All(static one => one.Sender == Sender.Sidecar);
        _isSynced &= _requests.Count > 0;
        _hasUnsyncedWork &= !_skips;
        return true;
    }

    private void ReceiveReady(ReadOnlySpan<byte> body, Request request)
    {
        if (body is [(byte)'I'])
        {
            EndBranch();
            return;
        }

        if (!request.EndsWithReady || body is not [(byte)'T' or (byte)'E'])
        {
            Break(Unexpected);
            return;
        }

        _requests.Dequeue();
        (bool hasRequestFailed, _hasRequestFailed) = (_hasRequestFailed, false);
        (HasFailed, _isCopying) = (body[0] == 'E', false);
        if (IsFinished)
        {
            _phase = IsClosed ? _phase : Phase.Closing;
            IsInOwnTransaction |= request.Own is { Kind: SqlKind.Begin } && !hasRequestFailed;
        }
        else if (request.Own is { } own)
        {
            CompleteOwn(own, request.Sender, hasRequestFailed);
        }
        else if (request.Sender == Sender.Startup)
        {
            Greet();
        }
        else if (request.Sender == Sender.Program)
        {
            AddReady();
        }
    }

    private void EndBranch()
    {
        HasEndedBranch = true;
        Violation = "The program's SQL has ended the transaction in a database. Some of its work may be committed, so "
            + "check the data.";
        Break(Violation);
    }
}
