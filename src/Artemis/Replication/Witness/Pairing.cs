using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Ccr.Artemis;

/// <summary>A node's role in a group that has a witness.</summary>
internal enum PairingRole
{
    /// <summary>The program runs here, and no checkpoint commits without the backup.</summary>
    Primary,

    /// <summary>The node stores the primary's checkpoints.</summary>
    Backup,

    /// <summary>The node has won at the witness: the program runs here, and no backup may take over.</summary>
    Alone,

    /// <summary>The other node has won: the checkpoints here are out of date.</summary>
    Outdated,
}

/// <summary>
/// A period in which a primary commits nothing without its backup, stored in the file "pairing" on both. Either node
/// may end it by a claim at the witness, where the first one wins. So the two never both continue, and a backup that
/// does has everything that was committed.
/// </summary>
/// <param name="Id">Never given twice.</param>
/// <param name="Role">Of this node.</param>
/// <param name="Partner">The other node.</param>
/// <param name="Witness">The node that decides.</param>
/// <param name="First">On the backup: this pairing's first checkpoint. Older ones lack what was done alone.</param>
internal sealed record Pairing(UInt128 Id, PairingRole Role, string Partner, string Witness, long First = 0)
{
    /// <summary>The register before the primary has reached the witness. The backup may not claim meanwhile.</summary>
    internal static readonly UInt128 UnknownRegister = UInt128.Zero;

    /// <summary>The register while the pairing moves to a reinstalled witness. No witness has it.</summary>
    internal static readonly UInt128 NoRegister = UInt128.MaxValue;

    /// <summary>The witness's register that decides. Null if the witness or the primary is of release 0.2.0.</summary>
    internal UInt128? Register { get; init; }

    /// <summary>Whether it names one register.</summary>
    internal bool IsBound => Register is not null && Register != UnknownRegister;

    internal static UInt128 NewId() => BitConverter.ToUInt128(RandomNumberGenerator.GetBytes(16));

    internal static Pairing Begin(GroupSettings settings) =>
        new(NewId(), PairingRole.Primary, settings.Backup!, settings.Witness!) { Register = UnknownRegister };

    /// <summary>Null: the group has none.</summary>
    /// <exception cref="InvalidDataException">The file holds something else.</exception>
    internal static Pairing? Read(GroupFolder folder)
    {
        if (!File.Exists(folder.PairingFile))
        {
            return null;
        }

        string[] words = File.ReadAllText(folder.PairingFile).Trim().Split(' ');
        UInt128 register = 0;
        return words is [var id, var role, var partner, var witness, var first, .. var rest]
            && (rest is [] || (rest is ["v2", var text]
                && UInt128.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out register)))
            && UInt128.TryParse(id, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out UInt128 number)
            && Enum.TryParse(role, ignoreCase: true, out PairingRole its)
            && long.TryParse(first, CultureInfo.InvariantCulture, out long checkpoint)
            ? new Pairing(number, its, partner, witness, checkpoint) { Register = rest is [] ? null : register }
            : throw new InvalidDataException(
                $"'{folder.PairingFile}' is damaged. If the program runs nowhere else, restart it with --alone.");
    }

    internal static void Forget(GroupFolder folder) => DurableFile.Delete(folder.PairingFile);

    /// <summary>Durably.</summary>
    internal Pairing Write(GroupFolder folder)
    {
        string line = $"{Id:x32} {Role} {Partner} {Witness} {First}{(Register is { } id ? $" v2 {id:x32}" : "")}\n";
        DurableFile.Replace(folder.PairingFile, Encoding.UTF8.GetBytes(line));
        return this;
    }

    /// <summary>Why a backup may not take over, whatever the witness decides. Null if it may.</summary>
    internal string? Lacks(GroupStore store) =>
        Role != PairingRole.Backup ? null
        : !store.Read(state => state.Candidates.Any(one => one.Number >= First))
            ? $"No checkpoint has been committed here since {Partner} last continued alone."
        : Register == UnknownRegister ? $"{Partner} has not reached the witness {Witness} since the two nodes paired."
        : null;

    internal bool IsDecidedBy(WitnessAnswer answer) => !IsBound || Register == answer.Register;

    /// <summary>What this node is when the witness has named a winner.</summary>
    internal Pairing WonBy(string winner) =>
        this with { Role = winner == Partner ? PairingRole.Outdated : PairingRole.Alone };
}
