namespace Ccr.Demo;

/// <summary>One account, tokyo/a07: a file of its node's file Server that holds the balance.</summary>
internal sealed record Account(string Name, string Node, long Balance)
{
    /// <summary>The file, relative to the file Server's root.</summary>
    public string Path => PathOf(Name);

    /// <summary>The file of an account, whether there is one or not.</summary>
    public static string PathOf(string name) => "accounts/" + name;
}

/// <summary>One transfer between two accounts.</summary>
internal sealed record Transfer(int Number, string From, string To, long Amount);

/// <summary>The accounts and transfers of the demonstration.</summary>
internal sealed class Bank
{
    public Bank(IReadOnlyList<Account> accounts, IReadOnlyList<Transfer> transfers)
    {
        Accounts = accounts.ToDictionary(a => a.Name, StringComparer.Ordinal);
        Transfers = transfers;
    }

    /// <summary>Every account, by its name.</summary>
    public IReadOnlyDictionary<string, Account> Accounts { get; }

    /// <summary>Every transfer, in the order of their numbers.</summary>
    public IReadOnlyList<Transfer> Transfers { get; }

    /// <summary>All money.</summary>
    public long Total => Accounts.Values.Sum(a => a.Balance);
}
