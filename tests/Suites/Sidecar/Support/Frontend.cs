using System.Buffers.Binary;
using System.Text;

namespace Ccr.Sidecar.Tests;

/// <summary>Writes a driver's messages, and reads those of either side.</summary>
internal static class Frontend
{
    public static byte[] Sync => Message('S');

    public static byte[] Message(char type, string body = "")
    {
        byte[] message = [(byte)type, 0, 0, 0, 0, .. Encoding.Latin1.GetBytes(body)];
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), message.Length - 1);
        return message;
    }

    public static byte[] Startup(string parameters, char minorVersion = '\0') =>
        Message('-', $"\0\u0003\0{minorVersion}{parameters}\0")[1..];

    public static byte[] Query(string sql) => Message('Q', sql + "\0");

    /// <summary>Parse, Bind, Describe and Execute.</summary>
    public static byte[] Extended(string sql, string name = "") =>
    [
        .. Message('P', $"{name}\0{sql}\0\0\0"), .. Message('B', $"\0{name}\0\0\0\0\0\0\0"), .. Message('D', "P\0"),
        .. Message('E', "\0\0\0\0\0"),
    ];

    /// <summary>Removes the whole messages from the start of the bytes.</summary>
    public static List<(char Type, string Body)> Take(List<byte> bytes)
    {
        List<(char, string)> messages = [];
        ReadOnlySpan<byte> rest = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(bytes);
        while (rest.Length >= 5 && BinaryPrimitives.ReadInt32BigEndian(rest[1..]) + 1 is var end && rest.Length >= end)
        {
            messages.Add(((char)rest[0], Encoding.Latin1.GetString(rest[5..end])));
            rest = rest[end..];
        }

        bytes.RemoveRange(0, bytes.Count - rest.Length);
        return messages;
    }

    /// <summary>The type of a response, with its tag, its status or its SQLSTATE.</summary>
    public static string Short((char Type, string Body) message) => message.Type switch
    {
        'C' or 'Z' => $"{message.Type}:{message.Body.TrimEnd('\0')}",
        'E' => $"E:{message.Body.Split('\0').First(field => field.StartsWith('C'))[1..]}",
        _ => $"{message.Type}",
    };
}
