using System.Text;
using Ccr.Client.Settings;
using Ccr.Common.OperatingSystem;

namespace Ccr.Ccrctl;

/// <summary>
/// Standard input and the files that a user names, read up to a limit.
/// </summary>
/// <param name="text">Standard input.</param>
/// <param name="open">Opens the same as bytes; null where there is only text.</param>
internal sealed class UserInput(TextReader text, Func<Stream>? open) : TextReader
{
    private const string StandardInput = "The standard input";

    /// <summary>For frames, as bytes, hexadecimal or JSON.</summary>
    private const int DataBytesMax = 256 << 20;

    /// <summary>For one value, such as a connection string.</summary>
    private const int ValueBytesMax = 64 << 10;

    /// <summary>The content of a file, or else of standard input.</summary>
    /// <exception cref="CommandFailedException">It is too large.</exception>
    public Task<byte[]> ReadDataAsync(FileInfo? file, CancellationToken cancellation) => Task.Run(
        () => file is null ? Read(DataBytesMax)
            : LimitedInput.ReadFile(PathOf(file), DataBytesMax) ?? throw TooLarge(PathOf(file), DataBytesMax),
        cancellation).WaitAsync(cancellation);

    /// <summary>The text of a file, or else of standard input.</summary>
    /// <exception cref="CommandFailedException">It is too large, or is not text.</exception>
    public async Task<string> ReadTextAsync(FileInfo? file, CancellationToken cancellation) =>
        TextOf(await ReadDataAsync(file, cancellation), file is null ? StandardInput : $"'{PathOf(file)}'");

    /// <exception cref="CommandFailedException">The bytes are not text.</exception>
    public static string TextOf(byte[] bytes, string source)
    {
        try
        {
            return StrictText.DecodeWithoutNul(bytes, source);
        }
        catch (InvalidDataException e)
        {
            throw new CommandFailedException(ExitCodes.Usage, e.Message, e);
        }
    }

    /// <summary>The full path of an option's file, with "~" and variables expanded.</summary>
    public static string PathOf(FileInfo file) => Path.GetFullPath(TypedPath.Expand(file.ToString()));

    /// <inheritdoc/>
    public override int Peek() => text.Peek();

    /// <inheritdoc/>
    public override int Read() => text.Read();

    /// <inheritdoc/>
    public override string? ReadLine() => text.ReadLine();

    /// <inheritdoc/>
    public override string ReadToEnd() => TextOf(Read(ValueBytesMax), StandardInput);

    private static CommandFailedException TooLarge(string what, int limit) =>
        new(ExitCodes.Usage, LimitedInput.TooLarge(what, limit));

    private byte[] Read(int limit)
    {
        using Stream bytes = open?.Invoke() ?? new MemoryStream(Encoding.UTF8.GetBytes(TextUpTo(limit + 1)));
        return LimitedInput.Read(bytes, limit) ?? throw TooLarge(StandardInput, limit);
    }

    private string TextUpTo(int length)
    {
        StringBuilder all = new();
        char[] part = new char[4096];
        while (all.Length < length && text.Read(part) is > 0 and int count)
        {
            all.Append(part, 0, count);
        }

        return all.ToString();
    }
}
