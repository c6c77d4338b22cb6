using System.Buffers.Binary;
using System.Text;

namespace Ccr.Sidecar;

/// <summary>The first message of a driver's connection.</summary>
internal closed record StartupMessage
{
    /// <summary>"ccr-sidecar run" puts its token here. Other servers accept the name, because it has a dot.</summary>
    public const string TokenSetting = "ccr.token";

    private const int CancelCode = 80877102, TlsCode = 80877103, GssCode = 80877104, HeaderBytes = 8;

    public static ReadOnlyMemory<byte> TlsRequest { get; } = Write(TlsCode, default);

    public static byte[] CancelRequest(ReadOnlySpan<byte> key) => Write(CancelCode, key);

    /// <summary>Returns null while the message is incomplete.</summary>
    public static StartupMessage? Read(ReadOnlySpan<byte> input, out int length)
    {
        length = input.Length < sizeof(int) ? HeaderBytes : BinaryPrimitives.ReadInt32BigEndian(input);
        if (length is < HeaderBytes or > SidecarLimits.ShortMessageBytes)
        {
            return new Invalid("This port takes only PostgreSQL's protocol, without TLS. A startup message may have "
                + $"{SidecarLimits.ShortMessageBytes} bytes.");
        }

        if (input.Length < length)
        {
            return null;
        }

        ReadOnlySpan<byte> body = input[HeaderBytes..length];
        return BinaryPrimitives.ReadInt32BigEndian(input[sizeof(int)..]) switch
        {
            TlsCode or GssCode => new Encryption(),
            CancelCode when body.Length == sizeof(long) => new Cancel(BinaryPrimitives.ReadInt64BigEndian(body)),
            int version when version >> 16 == 3 => ReadLogin(version & 0xFFFF, body),
            _ => new Invalid("The sidecar speaks only version 3 of PostgreSQL's protocol."),
        };
    }

    private static byte[] Write(int code, ReadOnlySpan<byte> body)
    {
        byte[] message = [.. new byte[HeaderBytes], .. body];
        BinaryPrimitives.WriteInt32BigEndian(message, message.Length);
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(sizeof(int)), code);
        return message;
    }

    private static StartupMessage ReadLogin(int minorVersion, ReadOnlySpan<byte> body)
    {
        Login login = new(minorVersion);
        while (body is not [0])
        {
            if (!MessageBuffer.TryReadText(ref body, out string name) || name == ""
                || !MessageBuffer.TryReadText(ref body, out string value))
            {
                return new Invalid("The startup message is malformed.");
            }

            switch (name)
            {
                case "user":
                    login = login with { User = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(value)) };
                    break;
                case "database":
                    login = login with { Database = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(value)) };
                    break;
                case "replication" when value is not ("0" or "false" or "off" or "no"):
                    return new Invalid("A replication connection must go to the server itself.");
                case "options" when !TryAddOptions(value, login.Settings):
                    return new Invalid("The startup parameter 'options' may have only -c NAME=VALUE and --NAME=VALUE.");
                case ['_', 'p', 'q', '_', '.', ..]:
                    login.Extensions.Add(name);
                    break;
                case not ("replication" or "options"):
                    login.Settings[name] = value;
                    break;
            }
        }

        return login.Settings.Remove(TokenSetting, out string? token) ? login with { Token = token } : login;
    }

    /// <summary>As in PostgreSQL, a parameter of its own wins over the same one in the options.</summary>
    private static bool TryAddOptions(string options, Dictionary<string, string> settings)
    {
        Dictionary<string, string> found = new(StringComparer.OrdinalIgnoreCase);
        for (Queue<string> words = WordsOf(options); words.TryDequeue(out string? word);)
        {
            string? setting = word switch
            {
                "-c" => words.TryDequeue(out string? next) ? next : null,
                ['-', 'c' or '-', .. string rest] => rest,
                _ => null,
            };
            if (setting?.Split('=', 2) is not [[_, ..] name, string value])
            {
                return false;
            }

            found[name.Replace('-', '_')] = value;
        }

        foreach ((string name, string value) in found)
        {
            settings.TryAdd(name, value);
        }

        return true;
    }

    /// <summary>Splits at white space. A backslash escapes the next character.</summary>
    private static Queue<string> WordsOf(string options)
    {
        Queue<string> words = [];
        StringBuilder word = new();
        for (int at = 0; at <= options.Length; at++)
        {
            if (at < options.Length && options[at] is not (' ' or (>= '\t' and <= '\r')))
            {
                at += options[at] == '\\' && at + 1 < options.Length ? 1 : 0;
                word.Append(options[at]);
            }
            else if (word.Length > 0)
            {
                words.Enqueue(word.ToString());
                word.Clear();
            }
        }

        return words;
    }

    /// <summary>The driver asks for TLS or GSSAPI. Its real startup message follows the answer.</summary>
    internal sealed record Encryption : StartupMessage;

    /// <param name="Key">The process ID and the secret of BackendKeyData.</param>
    internal sealed record Cancel(long Key) : StartupMessage;

    internal sealed record Invalid(string Problem) : StartupMessage;

    internal sealed record Login(int MinorVersion) : StartupMessage
    {
        public string User { get; init; } = "";

        public string Database { get; init; } = "";

        /// <summary>The token that a connection with an ordinary user joins at once, or an empty one.</summary>
        public string Token { get; init; } = "";

        /// <summary>The run-time parameters, a byte to a character.</summary>
        public Dictionary<string, string> Settings { get; } = new(StringComparer.OrdinalIgnoreCase);

        /// <summary>The protocol options that the driver asks for. The sidecar has none.</summary>
        public List<string> Extensions { get; } = [];

        /// <summary>The same login for a server, in version 3.0 of the protocol.</summary>
        public byte[] ToBytes(string database) => Write(3 << 16,
        [
            .. Encoding.UTF8.GetBytes($"user\0{User}\0database\0{database}\0"),
            .. Encoding.Latin1.GetBytes(string.Concat(Settings.Select(one => $"{one.Key}\0{one.Value}\0"))), 0,
        ]);
    }
}
