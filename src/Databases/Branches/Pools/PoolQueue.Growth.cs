namespace Ccr.Resources.Xa;

/// <content>
/// Limits how many connections the driver creates at once (ADR 0029). Hundreds of logins would share the CPU until all
/// of them time out. The caller holds the lock.
/// </content>
internal sealed partial class PoolQueue
{
    private const int ConnectsMax = 8;

    /// <summary>
    /// If no connection has opened for this long, the server may be down, which only the driver can report.
    /// </summary>
    private const int ConnectStallMs = 2_000;

    /// <summary>How long the peak is remembered. Drivers close their idle connections after a few minutes.</summary>
    private const int PeakMs = 60_000;

    /// <summary>The most connections that were in use lately. The driver is assumed to have that many open.</summary>
    private (int Count, long AtMs) _peak;

    private int _open;
    private long _progressAtMs;

    /// <summary>True if the next ticket has to wait for connections that are being created.</summary>
    private bool IsGrowing => _admitted.Count >= Peak + ConnectsMax && NowMs - _progressAtMs < ConnectStallMs;

    private int Peak => NowMs - _peak.AtMs < PeakMs ? _peak.Count : _open;

    private void CountMove(TicketState from, TicketState to)
    {
        if (to == TicketState.Open)
        {
            _progressAtMs = NowMs;
            _peak = ++_open >= Peak ? (_open, _progressAtMs) : _peak;
        }
        else if (from == TicketState.Open)
        {
            _open--;
        }
        else if (to == TicketState.Opening && _admitted.Count == _open + 1)
        {
            _progressAtMs = NowMs;
        }
    }

    /// <summary>Admits a ticket whose time is up, if it has only waited for new connections.</summary>
    private void AdmitIfRoom(PoolTicket ticket)
    {
        if (ticket.State == TicketState.Queued && _admitted.Count < Size - Reserve)
        {
            Admit(ticket);
        }
    }
}
