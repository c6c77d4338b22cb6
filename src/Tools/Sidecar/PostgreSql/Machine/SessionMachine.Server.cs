using System.Buffers.Binary;
using System.Text;

namespace Ccr.Sidecar;

/// <content>The messages of the server.</content>
internal sealed partial class SessionMachine
{
    /// <summary>An error's code and message come first. Its details may be as long as a row.</summary>
    private const int InspectedBytes = 62 << 10;

    private const string Unexpected = "The database has sent a message that the sidecar did not expect.";
    private const char NoRequest = '\0';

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

        Request request = _requests.TryPeek(out Request oldest) ? oldest : new(NoRequest, Sender.Sidecar);
        bool isInspected = !request.IsOfProgram || type is Backend.ErrorResponse or Backend.ParameterStatus
            or Backend.CommandComplete or Backend.ReadyForQuery;
        int head = MessageBuffer.HeaderBytes + (isInspected ? (int)Math.Min(length, InspectedBytes) : 0);
        if (input.Length < head)
        {
            return 0;
        }

        bool isOpen = !IsFinished;
        bool isForeign = _session.ForeignResponses > 0 && type is not (Backend.ErrorResponse or Backend.NoticeResponse);
        _session.ForeignResponses -= isForeign && type != Backend.ParameterStatus ? 1 : 0;
        bool passes = !isForeign && Receive(type, input[MessageBuffer.HeaderBytes..head], request) && isOpen;
        ToProgram.Write(passes ? input[..head] : default);
        _serverRest = new((int)length - (head - MessageBuffer.HeaderBytes), passes);
        return head;
    }

    /// <summary>Returns true if the program gets the message.</summary>
    private bool Receive(char type, ReadOnlySpan<byte> body, Request request)
    {
        switch (type)
        {
            case Backend.NoticeResponse or Backend.NotificationResponse:
                return request.IsOfProgram || (IsHome && type == Backend.NotificationResponse);
            case Backend.ParameterStatus:
                ReceiveParameter(body, request.Sender);
                return false;
            case Backend.ErrorResponse:
                return ReceiveError(ServerError.Of(body), request);
            case Backend.ReadyForQuery:
                ReceiveReady(body, request);
                return false;
            case Backend.CommandComplete
                when !IsHome && (body.SequenceEqual("COMMIT\0"u8) || body.SequenceEqual("PREPARE TRANSACTION\0"u8)):
                EndBranch();
                return false;
            case Backend.DataRow when request is { IsOfProgram: false, Type: Frontend.Execute }:
                ReceiveRow(body);
                return false;
            case Backend.CopyInResponse when _requests.Count == 1 && _holds && request.IsOfProgram:
                (_isCopying, _holds) = (true, false);
                return true;
        }

        if (request.Type == NoRequest || type is Backend.CopyInResponse or Backend.CopyBothResponse)
        {
            Break(Unexpected);
            return false;
        }

        if (type is Backend.CommandComplete or Backend.PortalSuspended
            && request.Notes?.TryDequeue(out SqlStatement? completed) == true)
        {
            NoteAtHome(completed);
        }

        HasGoneOn |= type == Backend.CommandComplete && request.IsWork;
        if ((request.Type, type) is (Frontend.Parse, Backend.ParseComplete) or (Frontend.Bind, Backend.BindComplete)
            or (Frontend.Close, Backend.CloseComplete) or (Frontend.Describe, Backend.RowDescription or Backend.NoData)
            or (Frontend.Execute, Backend.CommandComplete or Backend.EmptyQueryResponse or Backend.PortalSuspended))
        {
            Confirm(request);
            Dequeue();
        }

        return request.IsOfProgram;
    }

    private void ReceiveRow(ReadOnlySpan<byte> row)
    {
        const int ValueStart = sizeof(short) + sizeof(int);
        int length = row.Length < ValueStart ? -1 : BinaryPrimitives.ReadInt32BigEndian(row[sizeof(short)..]);
        if (length > row.Length - ValueStart)
        {
            Reject(LimitCode, "The value of a setting may have 30 KiB, unless it is local.");
        }
        else
        {
            _rows.Add(length < 0 ? null : Encoding.Latin1.GetString(row.Slice(ValueStart, length)));
        }
    }

    private bool ReceiveError(ServerError error, Request request)
    {
        bool isConsequence = error.Code == ServerError.InFailedTransaction;
        Error = isConsequence ? Error ?? error : error;
        (_isCopying, _hasScriptFailed, HasGoneOn, HasFailed) = (false, true, false, true);

        // A conflict needs a new attempt, and an error after the work's end is one that the program has not handled.
        if (_own.IsImplicit)
        {
            _own.CanUndo ??= !(isConsequence || error.IsConflict || IsClosed || request.Sender == Sender.Sidecar);
        }

        if (error.EndsSession || request.Type == NoRequest || _session.ForeignResponses > 0)
        {
            IsFinished = true;
            Break("The database has ended the session.");
            return true;
        }

        if (request.EndsWithReady)
        {
            return request.Sender != Sender.Sidecar;
        }

        if (request is { Type: Frontend.Parse, Name: "" })
        {
            Confirm(request with { Statement = null }); // the server drops the unnamed statement first
        }

        // The server drops all messages up to the next Sync.
        while (_requests.TryPeek(out Request skipped) && skipped.Type != Frontend.Sync)
        {
            Dequeue();
        }

        _isSynced &= _requests.Count > 0;
        if (request.Sender != Sender.Sidecar)
        {
            _skips = !_requests.Any(static one => one.IsOfProgram);
            _exchange = _skips ? _exchange with { IsIncomplete = false, HasExecuted = false } : _exchange;
        }
        else if (!isConsequence && _isGreeted)
        {
            Refuse(error.Code, $"The connection's state could not be restored: {error.Message}");
        }

        return request.Sender != Sender.Sidecar;
    }

    private void ReceiveReady(ReadOnlySpan<byte> body, Request request)
    {
        if (body is [(byte)Backend.Idle] && !IsHome)
        {
            EndBranch();
        }
        else if (!request.EndsWithReady
            || body is not [(byte)Backend.Idle or (byte)Backend.InTransaction or (byte)Backend.InFailedTransaction])
        {
            Break(Unexpected);
        }
        else
        {
            Confirm(request);
            Dequeue();
            (HasFailed, _isCopying) = (body[0] == Backend.InFailedTransaction, false);
            _status = IsHome ? (char)body[0] : _status;
            if (IsHome && _status == Backend.Idle && !AwaitsServer && !_exchange.HasBound)
            {
                _portals.Clear();
            }

            if (request.Sender == Sender.Program && !IsFinished)
            {
                AddReady();
            }
        }
    }

    /// <summary>The server has created or removed a prepared statement.</summary>
    private void Confirm(Request answered)
    {
        if (answered.Name is { } name)
        {
            _session.Statements.Set(name, answered.Statement);
            (answered.IsOfProgram ? _statements : null)?.Set(name, answered.Statement);
        }
    }

    private void Dequeue()
    {
        _requests.Dequeue();
        if (_requests.Count == 0)
        {
            _statements.Settle();
            _session.Statements.Settle();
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
