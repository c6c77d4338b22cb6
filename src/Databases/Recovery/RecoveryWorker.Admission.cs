using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>Looks at the database itself, when it is reached for the first time.</content>
internal sealed partial class RecoveryWorker
{
    /// <summary>
    /// Asked once, when the database is reached for the first time: why it may not be served under this name, or null.
    /// </summary>
    public Func<string?, string?>? Admit { get; set; }

    private async Task AdmitAsync(CancellationToken cancel)
    {
        if (Admit is not { } admit)
        {
            return;
        }

        Refused = admit(await database.IdentityAsync(cancel).ConfigureAwait(false));
        Admit = null;
        if (Refused is { } why)
        {
            _refusals.Say(why);
        }
        else
        {
            await CheckAsync(cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Whoever registered it may not have reached it, and its settings may have changed since.</summary>
    private async Task CheckAsync(CancellationToken cancel)
    {
        try
        {
            IReadOnlyList<RegistrationFinding> findings =
                await database.CheckAsync(parts.Options.BranchesExpected, cancel).ConfigureAwait(false);
            if (findings.Count > 0)
            {
                _rights.Say(string.Join(' ', findings.Select(one => one.Sentence)));
            }
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            _rights.Say($"Its settings cannot be checked. {database.Explain(e)}"); // it is scanned all the same
        }
    }

    /// <summary>Seen while its program is at work, not when that one is dead and nobody can end the branch.</summary>
    private void WarnOf(PreparedBranch? notEndable)
    {
        if (notEndable is not null)
        {
            _rights.Say(
                $"The role {SqlText.Name(notEndable.Owner)} prepares branches here, and the role that the database is "
                + "registered with may not finish them when their program dies. Register it with that role or a "
                + $"superuser: ccrctl databases add {ShellWord.Quoted(name)} --connection -");
        }
    }
}
