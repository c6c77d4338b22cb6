namespace Ccr.Resources.Databases;

/// <summary>
/// Keeps an <see cref="OidReservation"/> current. It queries more often while the server uses many IDs.
/// </summary>
internal sealed class OidReservationWatch
{
    private const int BeatsMin = 2, BeatsMax = 256;

    /// <summary>
    /// The interval shrinks if the server uses more IDs than this. So the known block is nearly always the current one.
    /// </summary>
    private const int OidsPerInterval = OidReservation.BlockSize / 128;

    private OidReservation? _known;
    private string _started = "";
    private int _interval, _beatsLeft;

    /// <summary>Returns the last reservation that was read since this server started, or null.</summary>
    public OidReservation? Of(ServerState server) => _known?.Started == server.Started ? _known : null;

    /// <summary>
    /// Call it after each heartbeat or reading. A query is due only if the server has an asynchronous or a quorum
    /// standby.
    /// </summary>
    public bool IsDue(ServerState server, long timeline)
    {
        if (server.Started != _started)
        {
            (_started, _known, _interval, _beatsLeft) = (server.Started, null, BeatsMin, 0);
        }

        bool isDue = --_beatsLeft <= 0 && timeline > 0 && server is { HasStandby: true, IsSynchronous: false };
        _beatsLeft = isDue ? _interval : _beatsLeft; // a query that throws must not fail every heartbeat
        return isDue;
    }

    /// <summary>Takes the result of <see cref="OidReservation.Query"/>.</summary>
    public void Take(string result, long timeline)
    {
        (OidReservation? before, _known) = (_known, OidReservation.Parse(result, timeline));
        bool isBusy = _known?.Assigned - before?.Assigned > OidsPerInterval;
        _beatsLeft = _interval = _known is null ? BeatsMax
            : Math.Clamp(isBusy ? _interval / 8 : _interval * 2, BeatsMin, BeatsMax);
    }
}
