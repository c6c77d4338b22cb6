using System.Text;

namespace Ccr.Engines.Tests.StandIn;

/// <summary>The tokens of one response in TDS 7.4.</summary>
internal sealed class TdsReply
{
    private const byte EnvironmentChange = 0xE3;
    private static readonly byte[] Collation = [9, 4, 0xD0, 0, 0x34];

    public List<byte> Bytes { get; } = [];

    /// <summary>Version 16, without encryption.</summary>
    public void PreLogin(bool mars) =>
        Add([0, 0, 16, 0, 6, 1, 0, 22, 0, 1, 4, 0, 23, 0, 1, 0xFF, 16, 0, 0, 0, 0, 0, 2, (byte)(mars ? 1 : 0)]);

    public void LoggedIn()
    {
        Token(EnvironmentChange, [7, 5, .. Collation, 0]);
        Token(0xAD, [1, 0x74, 0, 0, 4, 0, 16, 0, 0, 0]);
        Token(EnvironmentChange, [4, .. Name("8000"), .. Name("4096")]); // the packet size
    }

    public void WasReset() => Token(EnvironmentChange, [18, 0, 0]);

    public void Database(string name) => Token(EnvironmentChange, [1, .. Name(name), 0]);

    public void Began(long transaction) => Token(EnvironmentChange, [8, 8, .. BitConverter.GetBytes(transaction), 0]);

    public void Ended(long transaction, bool committed) =>
        Token(EnvironmentChange, [(byte)(committed ? 9 : 10), 0, 8, .. BitConverter.GetBytes(transaction)]);

    public void Error(int number, string text)
    {
        byte[] message = [.. Short(text.Length), .. Encoding.Unicode.GetBytes(text)];
        Token(0xAA, [.. BitConverter.GetBytes(number), 1, 16, .. message, 0, 0, 1, 0, 0, 0]);
        Done(status: 3);
    }

    public void Changed(int rows) => Done(status: 0x11, command: 0xC3, rows);

    public void Rows(string[] names, object?[][] rows)
    {
        Add([0x81, .. Short(names.Length)]);
        for (int i = 0; i < names.Length; i++)
        {
            byte[] type = rows.FirstOrDefault()?[i] switch
            {
                string => [0xE7, .. Short(8000), .. Collation],
                long => [0x26, 8],
                _ => [0x26, 4],
            };
            Add([0, 0, 0, 0, 1, 0, .. type, .. Name(names[i])]);
        }

        foreach (object?[] row in rows)
        {
            Add([0xD1, .. row.SelectMany(Value)]);
        }

        Done(status: 0x11, command: 0xC1, rows.Length);
    }

    public void Done(byte status = 0, byte command = 0, long rows = 0) =>
        Add([0xFD, status, 0, command, 0, .. BitConverter.GetBytes(rows)]);

    public void ProcedureDone() => Add([0xFE, 1, 0, 0xE0, 0, .. new byte[8]]);

    private static byte[] Value(object? value) => value switch
    {
        null => [0],
        string text => [.. Short(text.Length * 2), .. Encoding.Unicode.GetBytes(text)],
        long number => [8, .. BitConverter.GetBytes(number)],
        _ => [4, .. BitConverter.GetBytes((int)value)],
    };

    private static byte[] Short(int value) => BitConverter.GetBytes((ushort)value);

    private static byte[] Name(string text) => [(byte)text.Length, .. Encoding.Unicode.GetBytes(text)];

    private void Token(byte kind, byte[] data) => Add([kind, .. Short(data.Length), .. data]);

    private void Add(byte[] bytes) => Bytes.AddRange(bytes);
}
