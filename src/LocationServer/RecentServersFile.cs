using System.Globalization;
using System.Text;
using System.Threading.Channels;
using Ccr.Os;
using Microsoft.Extensions.Logging;

namespace Ccr.LocationServer;

/// <summary>
/// Keeps <see cref="RecentServers"/> across restarts. The first line of the file has the format's version. Each other
/// line has the milliseconds that are left, and a percent-encoded name. No time of day is stored, so the time while the
/// node is down does not count. The names only select an error code, so a failure here never stops the node.
/// </summary>
internal sealed class RecentServersFile : IAsyncDisposable
{
    private const string Header = "ccr-location-servers 1";

    /// <summary>After a kill, a Server can be away for this much longer.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(30);

    private readonly Channel<bool> _changes =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly string _path;
    private readonly SharedTable _table;
    private readonly ILogger _log;
    private readonly ITimer _timer;
    private readonly Task _writing;
    private string _stored = Header + "\n";
    private bool _hasFailed;

    /// <summary>Reads the file into the table.</summary>
    public RecentServersFile(string path, SharedTable table, TimeProvider time, ILogger log)
    {
        (_path, _table, _log) = (path, table, log);
        Read();
        _writing = Task.Run(WriteChangesAsync);
        _timer = time.CreateTimer(_ => Changed(), null, Period, Period);
    }

    /// <summary>Writes the file soon, if its content has changed.</summary>
    public void Changed() => _changes.Writer.TryWrite(true);

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync().ConfigureAwait(false);
        Changed();
        _changes.Writer.TryComplete();
        await _writing.ConfigureAwait(false);
    }

    private void Read()
    {
        try
        {
            if (!File.Exists(_path))
            {
                return;
            }

            _stored = File.ReadAllText(_path);
            if (_stored.Split('\n', StringSplitOptions.RemoveEmptyEntries) is not [Header, .. string[] lines])
            {
                throw new FormatException("It is damaged, or of a later version.");
            }

            foreach (string line in lines)
            {
                if (line.Split(' ') is not [string left, string name]
                    || !int.TryParse(left, NumberStyles.None, CultureInfo.InvariantCulture, out int leftMs))
                {
                    throw new FormatException("It is damaged.");
                }

                _table.Use((known, nowMs) =>
                {
                    known.Recent.Keep(Uri.UnescapeDataString(name), nowMs + Math.Min(leftMs, RecentServers.AwayMs));
                    return true;
                });
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or FormatException)
        {
            _log.RecentServersUnusable(_path, failure.Message);
        }
    }

    private async Task WriteChangesAsync()
    {
        await foreach (bool _ in _changes.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            StringBuilder text = new(Header + "\n");
            foreach ((string server, long leftMs) in _table.Use((known, nowMs) => known.Recent.List(nowMs)))
            {
                text.Append(CultureInfo.InvariantCulture, $"{leftMs} {Uri.EscapeDataString(server)}\n");
            }

            if (!text.Equals(_stored.AsSpan()))
            {
                Write(text.ToString());
            }
        }
    }

    private void Write(string text)
    {
        try
        {
            if (Platform.IsPortable)
            {
                File.WriteAllText(_path, text); // DurableFile has no portable code
            }
            else
            {
                DurableFile.Replace(_path, Encoding.UTF8.GetBytes(text));
            }

            (_stored, _hasFailed) = (text, false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
            {
                _log.RecentServersUnusable(_path, failure.Message);
            }

            _hasFailed = true;
        }
    }
}
