namespace Ccr.Artemis;

/// <summary>The directory that holds all groups of a user.</summary>
internal static class ArtemisFolder
{
    /// <summary>The default location, in the user's state directory (XDG_STATE_HOME).</summary>
    public static string Default
    {
        get
        {
            string? state = Environment.GetEnvironmentVariable("XDG_STATE_HOME");
            string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
            return Path.Combine(
                string.IsNullOrEmpty(state) ? Path.Combine(home, ".local", "state") : state, "ccr", "artemis");
        }
    }
}
