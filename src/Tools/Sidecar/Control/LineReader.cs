using Ccr.Common.OperatingSystem;

namespace Ccr.Sidecar;

/// <summary>Reads lines of a limited length.</summary>
internal sealed class LineReader(Stream stream)
{
    private readonly Wire _wire = new(stream);

    /// <summary>Returns the next line that is not blank, or null at the end. A line needs its newline.</summary>
    /// <exception cref="FormatException">The line is too long, or is not text.</exception>
    public async Task<string?> ReadAsync()
    {
        while (true)
        {
            int end = _wire.Input.IndexOf((byte)'\n');
            if ((end < 0 ? _wire.Input.Length : end) > SidecarLimits.LineBytes)
            {
                throw new FormatException($"A line may have {SidecarLimits.LineBytes} bytes.");
            }

            if (end >= 0)
            {
                bool isText = StrictText.TryDecode(_wire.Input[..end], out string? line);
                _wire.Consume(end + 1);
                if (!isText)
                {
                    throw new FormatException("A line is not valid UTF-8 text. Send it as UTF-8.");
                }

                if (!string.IsNullOrWhiteSpace(line))
                {
                    return line.Trim();
                }
            }
            else if (_wire.HasEnded)
            {
                return null;
            }
            else
            {
                await ReadMoreAsync();
            }
        }
    }

    /// <summary>Returns the bytes that follow a line.</summary>
    /// <exception cref="EndOfStreamException">There are fewer.</exception>
    public async Task<byte[]> ReadBytesAsync(int count)
    {
        while (_wire.Input.Length < count)
        {
            await ReadMoreAsync(!_wire.HasEnded ? count : throw new EndOfStreamException("The body is cut off."));
        }

        byte[] bytes = _wire.Input[..count].ToArray();
        _wire.Consume(count);
        return bytes;
    }

    private async Task ReadMoreAsync(int neededBytes = 0)
    {
        _wire.BeginRead(neededBytes);
        await _wire.Reading!.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _wire.Collect();
    }
}
