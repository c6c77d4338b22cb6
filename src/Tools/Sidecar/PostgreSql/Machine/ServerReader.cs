using System.Buffers.Binary;
using System.Text;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>Reads the messages of the server, and decides which the program gets.</summary>
internal sealed class ServerReader(
    Stay stay, Pipeline pipeline, Scripts scripts, ConnectionSettings settings, PreparedStatements prepared,
    Cursors cursors, OwnTransaction own)
{
    /// <summary>An error's code and message come first. Its details may be as long as a row.</summary>
    private const int InspectedBytes = 62 << 10;

    private const string Unexpected = "The database has sent a message that the sidecar did not expect.";
    private const char NoRequest = '\0';

    /// <summary>The rows for <see cref="Request.Read"/>.</summary>
    private readonly List<string?> _rows = [];

    private bool _hasOtherName;

    /// <inheritdoc cref="SessionMachine.Error"/>
    public ServerError? Error { get; set; }

    /// <inheritdoc cref="SessionMachine.HasEndedBranch"/>
    public bool HasEndedBranch { get; private set; }

    /// <summary>Ccr finds the sessions of a replica by this name, so the program cannot change it.</summary>
    private string SessionName => stay.Session.Parameters.GetValueOrDefault(SettingSql.ApplicationName, "");

    /// <summary>Takes a part of one message, and returns its length.</summary>
    public int Take(ReadOnlySpan<byte> input) =>
        stay.ServerRest.Bytes > 0 ? stay.ServerRest.Take(input, stay.ToProgram) : TakeHead(input);

    /// <summary>Returns true if it has sent a statement. After an error the name waits for the rollback.</summary>
    public bool RestoreName()
    {
        if (!_hasOtherName || pipeline.HasFailed)
        {
            return false;
        }

        _hasOtherName = false;
        pipeline.Ask(Sender.Sidecar, [$"SET {SettingSql.ApplicationName} = {SettingSql.Literal(SessionName)}"]);
        return true;
    }

    private int TakeHead(ReadOnlySpan<byte> input)
    {
        if (input.Length < MessageBuffer.HeaderBytes)
        {
            return 0;
        }

        char type = (char)input[0];
        long length = (long)BinaryPrimitives.ReadInt32BigEndian(input[1..]) - sizeof(int);
        if (length < 0)
        {
            stay.Break(Unexpected);
            return 0;
        }

        Request request = pipeline.Oldest ?? new(NoRequest, Sender.Sidecar);
        bool isInspected = !request.IsOfProgram || type is Backend.ErrorResponse or Backend.ParameterStatus
            or Backend.CommandComplete or Backend.ReadyForQuery;
        int head = MessageBuffer.HeaderBytes + (isInspected ? (int)Math.Min(length, InspectedBytes) : 0);
        if (input.Length < head)
        {
            return 0;
        }

        (bool isOpen, SharedSession session) = (!stay.IsFinished, stay.Session);
        bool isForeign = session.ForeignResponses > 0 && type is not (Backend.ErrorResponse or Backend.NoticeResponse);
        session.ForeignResponses -= isForeign && type != Backend.ParameterStatus ? 1 : 0;
        bool passes = !isForeign && Receive(type, input[MessageBuffer.HeaderBytes..head], request) && isOpen;
        stay.ToProgram.Write(passes ? input[..head] : default);
        stay.ServerRest.Begin((int)length - (head - MessageBuffer.HeaderBytes), passes);
        return head;
    }

    /// <summary>Returns true if the program gets the message.</summary>
    private bool Receive(char type, ReadOnlySpan<byte> body, Request request)
    {
        switch (type)
        {
            case Backend.NoticeResponse or Backend.NotificationResponse:
                return request.IsOfProgram || (stay.IsHome && type == Backend.NotificationResponse);
            case Backend.ParameterStatus:
                ReceiveParameter(body, request.Sender);
                return false;
            case Backend.ErrorResponse:
                return ReceiveError(ServerError.Of(body), request);
            case Backend.ReadyForQuery:
                ReceiveReady(body, request);
                return false;
            case Backend.CommandComplete when !stay.IsHome
                && (body.SequenceEqual("COMMIT\0"u8) || body.SequenceEqual("PREPARE TRANSACTION\0"u8)):
                EndBranch();
                return false;
            case Backend.DataRow when request is { IsOfProgram: false, Type: Frontend.Execute }:
                ReceiveRow(body, request.Read is null ? pipeline.Rows : _rows);
                return false;
            case Backend.CopyInResponse when pipeline is { Requests.Count: 1, Holds: true } && request.IsOfProgram:
                (pipeline.IsCopying, pipeline.Holds) = (true, false);
                return true;
        }

        if (request.Type == NoRequest || type is Backend.CopyInResponse or Backend.CopyBothResponse)
        {
            stay.Break(Unexpected);
            return false;
        }

        if (type is Backend.CommandComplete or Backend.PortalSuspended)
        {
            NoteCompleted(request);
        }

        pipeline.HasGoneOn |= type == Backend.CommandComplete && request.IsWork;
        if ((request.Type, type) is (Frontend.Parse, Backend.ParseComplete) or (Frontend.Bind, Backend.BindComplete)
            or (Frontend.Close, Backend.CloseComplete) or (Frontend.Describe, Backend.RowDescription or Backend.NoData)
            or (Frontend.Execute, Backend.CommandComplete or Backend.EmptyQueryResponse or Backend.PortalSuspended))
        {
            pipeline.Complete();
        }

        return request.IsOfProgram;
    }

    private void NoteCompleted(Request request)
    {
        request.Read?.Invoke(_rows);
        _rows.Clear();
        if (request.Notes?.TryDequeue(out SqlStatement? completed) == true && !completed.IsPlain)
        {
            stay.Driver.Home!.NoteCompleted(completed, prepared, settings.Current, stay.Driver.Startup);
        }
    }

    private void ReceiveRow(ReadOnlySpan<byte> row, List<string?> rows)
    {
        const int ValueStart = sizeof(short) + sizeof(int);
        int length = row.Length < ValueStart ? -1 : BinaryPrimitives.ReadInt32BigEndian(row[sizeof(short)..]);
        if (length > row.Length - ValueStart)
        {
            scripts.Reject(Stay.LimitCode, SettingSql.TooLong);
        }
        else
        {
            rows.Add(length < 0 ? null : Encoding.Latin1.GetString(row.Slice(ValueStart, length)));
        }
    }

    private bool ReceiveError(ServerError error, Request request)
    {
        Error = error.IsConsequence ? Error ?? error : error;
        (pipeline.IsCopying, pipeline.HasGoneOn, pipeline.HasFailed) = (false, false, true);
        _rows.Clear();
        scripts.Fail();
        own.Note(error, request.Sender);
        if (error.EndsSession || request.Type == NoRequest || stay.Session.ForeignResponses > 0)
        {
            stay.IsFinished = true;
            stay.Break("The database has ended the session.");
            return true;
        }

        if (request.EndsWithReady)
        {
            return request.Sender != Sender.Sidecar;
        }

        if (request is { Type: Frontend.Parse, Name: "" })
        {
            pipeline.Confirm(request with { Statement = null }); // the server drops the unnamed statement first
        }

        pipeline.DropUntilSync();
        if (request.Sender != Sender.Sidecar)
        {
            pipeline.Skips = !pipeline.Requests.Any(static one => one.IsOfProgram);
            pipeline.IsIncomplete &= !pipeline.Skips;
            pipeline.HasExecuted &= !pipeline.Skips;
        }
        else if (!error.IsConsequence && stay.Driver.IsGreeted)
        {
            stay.Refuse(error.Code, $"The connection's state could not be restored: {error.Message}");
        }

        return request.Sender != Sender.Sidecar;
    }

    private void ReceiveReady(ReadOnlySpan<byte> body, Request request)
    {
        if (body is [(byte)Backend.Idle] && !stay.IsHome)
        {
            EndBranch();
            return;
        }

        if (!request.EndsWithReady
            || body is not [(byte)Backend.Idle or (byte)Backend.InTransaction or (byte)Backend.InFailedTransaction])
        {
            stay.Break(Unexpected);
            return;
        }

        pipeline.Complete();
        (pipeline.HasFailed, pipeline.IsCopying) = (body[0] == Backend.InFailedTransaction, false);
        own.StatusAtHome = stay.IsHome ? (char)body[0] : Backend.Idle;
        if (stay.IsHome && own.StatusAtHome == Backend.Idle && pipeline is { AwaitsServer: false, HasBound: false })
        {
            cursors.Portals.Clear();
        }

        if (request.Sender == Sender.Program && own.NeedsCommit && !pipeline.AwaitsServer && !scripts.IsRunning)
        {
            scripts.Run(own.Commit(), own.EndWithReady); // a routine has made a local setting
        }
        else if (request.Sender == Sender.Program && !stay.IsFinished)
        {
            own.AddReady();
        }
    }

    private void ReceiveParameter(ReadOnlySpan<byte> body, Sender sender)
    {
        if (!MessageBuffer.TryReadText(ref body, out string name)
            || !MessageBuffer.TryReadText(ref body, out string value))
        {
            return;
        }

        bool isName = name == SettingSql.ApplicationName && !stay.IsHome;
        _hasOtherName = isName ? value != SessionName : _hasOtherName;
        if ((sender == Sender.Sidecar && !stay.IsHome) || (isName && !_hasOtherName))
        {
            return;
        }

        // A function may have changed it.
        stay.Driver.Parameters.Change(name, value);
        if (stay.IsHome)
        {
            stay.Driver.Home!.NoteReported(name);
        }
        else if (name == "default_transaction_read_only" && SettingReader.IsOn(value) && !stay.Driver.Start.IsOfReplica)
        {
            stay.Refuse(SqlStatement.NotSupported, TransactionControl.ReadOnlySession.Text);
        }
        else if (stay.Driver.Parameters.RejectionOfEncoding is { } rejected)
        {
            stay.Refuse(rejected.Code, rejected.Text);
        }
    }

    private void EndBranch()
    {
        HasEndedBranch = true;
        stay.Violation = "The program's SQL has ended the transaction in a database. Some of its work may be "
            + "committed, so check the data.";
        stay.Break(stay.Violation);
    }
}
