using System.Globalization;
using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>Names and numbers of the system's users and groups, wherever it keeps them (files, LDAP).</summary>
internal static class Accounts
{
    private const int RoomMin = 4 << 10;
    private const int RoomMax = 4 << 20; // an entry of a group names all its members
    private const int EntryOctets = 64; // struct passwd has 48, struct group 32
    private const int TooSmall = 34; // ERANGE
    private const int GroupsUsual = 64;

    private delegate int Ask<in TKey>(TKey key, Span<byte> entry, Span<byte> room, nint size, out nint found);

    /// <summary>The number of a user, who is named or already a number; null: there is no such user.</summary>
    public static int? UserId(string name) =>
        Platform.IsWindows ? Sids.NumberOf(name) : Number(name) ?? IdIn(Find(Libc.getpwnam_r, name));

    /// <summary>The number of a group, which is named or already a number; null: there is no such group.</summary>
    public static int? GroupId(string name) =>
        Platform.IsWindows ? Sids.NumberOf(name) : Number(name) ?? IdIn(Find(Libc.getgrnam_r, name));

    /// <summary>The name of a user, or the number where it has none.</summary>
    public static string NameOfUser(int id) =>
        Platform.IsWindows ? Sids.NameOf(Sids.Of(id))
        : Platform.IsPortable && id == SocketPeer.OwnUserId ? Environment.UserName
        : NameIn(Find(Libc.getpwuid_r, (uint)id), id);

    /// <summary>The name of a group, or the number where it has none.</summary>
    public static string NameOfGroup(int id) =>
        Platform.IsWindows ? Sids.NameOf(Sids.Of(id)) : NameIn(Find(Libc.getgrgid_r, (uint)id), id);

    /// <summary>The groups that a user is in, as the system's accounts have it; none for an unknown one.</summary>
    public static IReadOnlyList<int> GroupIdsOf(int user)
    {
        if (Find(Libc.getpwuid_r, (uint)user) is not { } found)
        {
            return [];
        }

        int primary = MemoryMarshal.Read<int>(found.Entry.AsSpan((2 * nint.Size) + sizeof(int)));
        string name = NameIn(found, user);
        int[] groups = new int[GroupsUsual];
        int count = groups.Length;
        while (Libc.getgrouplist(name, (uint)primary, groups, ref count) < 0 && count > groups.Length)
        {
            groups = new int[count]; // it says how many there are
        }

        return groups.AsSpan(0, Math.Clamp(count, 0, groups.Length)).ToArray();
    }

    private static int? Number(string name) =>
        uint.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) ? (int)id : null;

    /// <summary>The entry and the texts that it points to; null: there is none, or no way to ask.</summary>
    private static (byte[] Entry, byte[] Room)? Find<TKey>(Ask<TKey> ask, TKey key)
    {
        if (Platform.IsPortable)
        {
            return null;
        }

        byte[] entry = new byte[EntryOctets];
        for (int size = RoomMin; size <= RoomMax; size *= 4)
        {
            byte[] room = GC.AllocateUninitializedArray<byte>(size, pinned: true); // the entry points into it
            if (ask(key, entry, room, size, out nint found) != TooSmall)
            {
                return found == 0 ? null : (entry, room);
            }
        }

        return null;
    }

    /// <summary>Both structures begin with the pointers to name and password; then comes the number.</summary>
    private static int? IdIn((byte[] Entry, byte[] Room)? found) =>
        found is { } one ? MemoryMarshal.Read<int>(one.Entry.AsSpan(2 * nint.Size)) : null;

    private static string NameIn((byte[] Entry, byte[] Room)? found, int id)
    {
        string? name = found is { } one ? Marshal.PtrToStringUTF8(MemoryMarshal.Read<nint>(one.Entry)) : null;
        GC.KeepAlive(found?.Room);
        return name ?? ((uint)id).ToString(CultureInfo.InvariantCulture);
    }
}
