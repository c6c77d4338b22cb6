using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

public sealed partial class MySqlDialect
{
    private const int NoHost = 1042; // the driver's own: it could not connect

    /// <inheritdoc/>
    public override Refusal Translate(Exception exception) =>
        exception is DbException { SqlState: { Length: 5 } state } e
        ? (state, DriverTraits.NumberOf(e)) switch
        {
            ("40001", _) or (_, 1213) or ("XA102", _) or (_, 1614) => new(
                RefusalCode.Deadlock,
                $"The server chose the branch as the victim of a deadlock ({e.Message}). Retry as a new transaction."),
            (_, 1205) => new(
                RefusalCode.Deadlock,
                $"The branch waited too long for a lock ({e.Message}). Retry as a new transaction."),
            _ when TransientErrors.IsConflict(e) => new(
                RefusalCode.Deadlock,
                $"The server could not serialize the branch with others ({e.Message}). Retry as a new transaction."),
            _ when TransientErrors.IsUnavailable(e) => new(
                RefusalCode.AssociationLost, $"The server ended the session: {e.Message}"),
            _ when DatabaseErrors.IsOfReadOnlyServer(e) => new(
                RefusalCode.RetryLater, "The server is read-only, as after a switchover. Retry as a new transaction."),
            ("XA106", _) => new(RefusalCode.Timeout, $"The branch timed out at the server ({e.Message})."),
            (UnknownXid, _) or (_, 1397) => new(
                RefusalCode.UnknownAction,
                $"This session sees no branch of this name ({e.Message}). It is finished, or the connection that "
                + "prepared it is still open: close that one first."),
            ("XAE07", _) when e.Message.Contains("ROLLBACK ONLY", StringComparison.Ordinal) => new(
                RefusalCode.Deadlock,
                $"The server has rolled the branch back, after a deadlock or a lock timeout ({e.Message}). Retry as a "
                + "new transaction."),
            ("XAE07", _) or (_, 1399) => new(
                RefusalCode.WrongState,
                $"The branch is in another state ({e.Message}). COMMIT, ROLLBACK and statements that commit implicitly "
                + "are not allowed in it."),
            ("XAE08", _) or (_, 1440) => new(
                RefusalCode.WrongState, $"The server already has a branch of this name ({e.Message})."),
            (WorkOutside, _) or (_, 1400) => new(
                RefusalCode.WrongState,
                $"The connection has a transaction of its own ({e.Message}). End it before the branch begins."),
            ("XA100" or "XAE03", _) or (_, 1402 or 1401) => new(
                RefusalCode.Resource,
                $"The server rolled the branch back ({e.Message})."),
            ("42000", 1227) => new(
                RefusalCode.NotPermitted,
                $"The server does not permit it ({e.Message}). Grant that to the user that the database is registered "
                + "with."),
            _ => new(RefusalCode.Resource, $"The server refused: {e.Message}"),
        }
        : exception is ExplainedException explained
        ? explained.Refusal
        : exception is StandbyException
        ? new(RefusalCode.RetryLater, exception.Message)
        : exception is OperationCanceledException
        ? new(RefusalCode.Timeout, "The wait for the server's response was cancelled, so the result is unknown.")
        : ConnectFailure.Is(exception) || DriverTraits.NumberOf(exception) == NoHost
        ? new(RefusalCode.AssociationLost, ConnectFailure.TextOf(Product, exception))
        : new(RefusalCode.AssociationLost, $"The server's response was lost: {exception.Message}");
}
