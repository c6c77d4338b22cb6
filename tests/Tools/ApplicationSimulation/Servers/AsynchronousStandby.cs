namespace Ccr.ApplicationSimulation.Servers;

/// <summary>A standby that the server does not wait for. It gets a copy of the files some time after a write.</summary>
internal sealed class AsynchronousStandby(Server primary, TimeSpan lag)
{
    private long _shipped;

    /// <summary>What a promotion would keep.</summary>
    public Storage Received { get; private set; } = primary.Storage.Copy();

    /// <summary>It receives nothing while this is false, or while it hangs.</summary>
    public bool IsConnected { get; set; } = true;

    public bool Hangs { get; set; }

    /// <summary>The primary shows its replication slot, also while it is not connected.</summary>
    public bool HasSlot { get; init; }

    /// <summary>Sends what the primary has written since the last call.</summary>
    public void Ship()
    {
        if (IsConnected && !Hangs && _shipped != primary.Storage.Position)
        {
            Storage files = primary.Storage.Copy();
            _shipped = files.Position;
            primary.Clock.Schedule(lag, () =>
            {
                (Received, _shipped) = IsConnected && !Hangs ? (files, _shipped) : (Received, 0);
            });
        }
    }
}
