namespace Ccr.Transport.Tests;

/// <summary>Who may do what (SEM-23), as a table: the logic alone, with users and groups that are made up.</summary>
public sealed class AccessRulesTests
{
    private const int Owner = 500;
    private const int Ann = 501;
    private const int Ben = 502;
    private const int Apps = 600;
    private const int Dba = 601;

    [Theory]
    // The manager's own user and root may do everything, whatever is configured.
    [InlineData("", Owner, new int[0], Rights.All)]
    [InlineData("", 0, new int[0], Rights.All)]
    [InlineData("group=apps look= begin=", Owner, new int[0], Rights.All)]
    // Without a group nobody else may do anything.
    [InlineData("", Ann, new[] { Apps, Dba }, Rights.None)]
    // Members of the sockets' group may look and begin.
    [InlineData("group=apps", Ann, new[] { Apps }, Rights.Look | Rights.Begin)]
    [InlineData("group=@apps", Ann, new[] { Apps }, Rights.Look | Rights.Begin)]
    [InlineData("group=600", Ann, new[] { 7, Apps }, Rights.Look | Rights.Begin)]
    [InlineData("group=apps", Ann, new[] { Dba }, Rights.None)]
    // What is more is granted to users and groups, each right for itself.
    [InlineData("group=apps serve=ann", Ann, new[] { Apps }, Rights.Look | Rights.Begin | Rights.Serve)]
    [InlineData("group=apps serve=ann", Ben, new[] { Apps }, Rights.Look | Rights.Begin)]
    [InlineData("group=apps serve=501,ben", Ann, new[] { Apps }, Rights.Look | Rights.Begin | Rights.Serve)]
    [InlineData("group=apps resolve=ann,@dba", Ben, new[] { Apps, Dba }, Rights.Look | Rights.Begin | Rights.Resolve)]
    [InlineData("group=apps resolve=@601", Ben, new[] { Apps, Dba }, Rights.Look | Rights.Begin | Rights.Resolve)]
    // A list takes the place of the whole group; an empty one leaves nobody.
    [InlineData("group=apps begin=ben", Ann, new[] { Apps }, Rights.Look)]
    [InlineData("group=apps begin=ben", Ben, new[] { Apps }, Rights.Look | Rights.Begin)]
    [InlineData("group=apps look= begin=@apps", Ann, new[] { Apps }, Rights.Begin)]
    [InlineData("group=apps look= begin=", Ann, new[] { Apps }, Rights.None)]
    internal void Rights_follow_from_user_and_groups(string settings, int user, int[] groups, Rights rights) =>
        Assert.Equal(rights, Read(settings).Of(user, groups));

    [Theory]
    [InlineData("group=ops", "Access:Group is 'ops', and there is no such group: create it (groupadd ops)")]
    [InlineData("group=apps serve=eve", "Access:Serve names 'eve', and there is no such user")]
    [InlineData("group=apps resolve=ann,@eve", "Access:Resolve names '@eve', and there is no such group")]
    [InlineData("group=apps look=@", "Access:Look names '@', and there is no such group")]
    [InlineData("serve=ann", "Access:Serve names 'ann', who cannot connect, because the sockets have no group")]
    public void What_cannot_be_is_said_with_what_to_do(string settings, string sentence)
    {
        FormatException wrong = Assert.Throws<FormatException>(() => Read(settings));
        Assert.StartsWith(sentence, wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Rights.Look, "look at this node: the setting Access:Look of its services grants that.")]
    [InlineData(Rights.Begin, "begin transactions at this node: the setting Access:Begin")]
    [InlineData(Rights.Serve, "run Servers or register databases at this node: the setting Access:Serve")]
    [InlineData(Rights.Resolve, "resolve transactions manually at this node: the setting Access:Resolve")]
    [InlineData(Rights.Own, "load a driver file into the manager")]
    internal void A_refusal_names_the_user_the_right_and_the_setting(Rights missing, string words) =>
        Assert.StartsWith("User ann may not " + words, AccessRules.Message("ann", missing), StringComparison.Ordinal);

    [Fact]
    public void A_setting_that_does_not_exist_is_refused() =>
        Assert.Contains("no setting 'serves'", Assert.Throws<ArgumentException>(
            () => new AccessOptions().Set("serves", "ann")).Message, StringComparison.Ordinal);

    /// <summary>Settings as <c>ccr up --access</c> takes them, with a blank between two.</summary>
    private static AccessRules Read(string settings)
    {
        AccessOptions options = new() { Owner = Owner };
        foreach (string setting in settings.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] parts = setting.Split('=');
            options.Set(parts[0], parts[1]);
        }

        return AccessRules.Read(
            options,
            user => user switch { "ann" => Ann, "ben" => Ben, "501" => Ann, _ => null },
            group => group switch { "apps" or "600" => Apps, "dba" or "601" => Dba, _ => null });
    }
}
