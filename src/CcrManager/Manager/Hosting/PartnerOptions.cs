namespace Ccr.CcrManager;

/// <summary>A program that speaks only standard CCR, over the OSI stack.</summary>
public sealed class PartnerOptions
{
    /// <summary>Its AP title: an object identifier, or a directory name such as "O=Bank,CN=ledger".</summary>
    public string Title { get; set; } = "";

    /// <summary>Its AE qualifier, if any: a number, or one more attribute of a directory name.</summary>
    public string Qualifier { get; set; } = "";

    /// <summary>Where it listens, "HOST:PORT". Recovery needs this even if the partner is always superior.</summary>
    public string Address { get; set; } = "";

    /// <summary>Its transport selector in hexadecimal, if any.</summary>
    public string TransportSelector { get; set; } = "";

    /// <summary>Its session selector in hexadecimal, if any.</summary>
    public string SessionSelector { get; set; } = "";

    /// <summary>Its presentation selector in hexadecimal, if any.</summary>
    public string PresentationSelector { get; set; } = "";

    /// <summary>The Server names that make it a subordinate of a transaction.</summary>
    public IList<string> Servers { get; } = [];

    /// <summary>The Servers that its C-BEGIN begins here.</summary>
    public IList<string> Begins { get; } = [];

    /// <summary>How long a branch that it begins may stay unprepared. 0: the manager's ActionTimeoutMs.</summary>
    public int TimeoutMs { get; set; }
}
