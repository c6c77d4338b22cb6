using System.Globalization;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files;

// transfer DIR AMOUNT FROM TO: moves money between two account files, whatever nodes they are on. DIR is the data
// folder of this node; FROM and TO are SERVER:PATH, as in
//   transfer data/tokyo 30 tokyo.files:accounts/a07 osaka.files:accounts/a03
if (args is not [string folder, string money, string from, string to]
    || !long.TryParse(money, CultureInfo.InvariantCulture, out long amount) || amount <= 0
    || from.Split(':') is not [string payer, string payerPath] || to.Split(':') is not [string payee, string payeePath])
{
    Console.Error.WriteLine("usage: transfer DIR AMOUNT SERVER:PATH SERVER:PATH");
    return 2;
}

int attempts = 0;
try
{
    await using CcrFiles files = new();
    await using CcrClient client = await CcrClient.ConnectAsync(new NodeLayout(folder).ManagerSocket);

    // RunAsync commits or throws. After a deadlock or a restart of a node, it runs the work again.
    CcrOutcome outcome = await client.RunAsync([.. new[] { payer, payee }.Distinct()], MoveAsync);
    Console.WriteLine($"{outcome}, tried again {Retries()} times");
    return 0;

    // Both files change, or neither does: that is what the action is for.
    async Task MoveAsync(AtomicAction action, CancellationToken cancellation)
    {
        attempts++;
        await AddAsync(payer, payerPath, -amount);
        await AddAsync(payee, payeePath, amount);

        async Task AddAsync(string server, string path, long change)
        {
            string? balance = await files.ReadTextAsync(action, server, path, forUpdate: true, cancellation);
            long left = long.Parse(balance ?? throw No($"there is no account {path}"), CultureInfo.InvariantCulture);
            left = left + change >= 0 ? left + change : throw No($"not enough money in {path}: {left}");
            await files.ReplaceTextAsync(action, server, path, $"{left}\n", cancellation);
        }
    }
}
catch (CcrRolledBackException e)
{
    Console.WriteLine($"{e.Outcome}, tried again {Retries()} times");
    return 1;
}
catch (CcrManagerLostException e)
{
    Console.Error.WriteLine(e.Message); // nothing was done
    return 3;
}
catch (CcrOutcomeUnknownException e)
{
    Console.Error.WriteLine($"{e.Message} Ask later: ccrctl show {e.Action}");
    return 4;
}
catch (CcrDamageException e)
{
    Console.Error.WriteLine(e.Message); // only a part has committed, so a person must repair the accounts
    return 5;
}

int Retries() => Math.Max(attempts - 1, 0);

static CcrRefusedException No(string why) => new(new Refusal(RefusalCode.Resource, why));
