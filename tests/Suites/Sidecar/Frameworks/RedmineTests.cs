using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Debian 13's Redmine as a service. Its only changes are the database's port, and the gem.</summary>
/// <remarks>The operation creates an issue with a file, and adds a note. A member gets a mail for each.</remarks>
[Trait("Category", "Long")]
[Needs(DebianRoot.Programs)]
public sealed partial class RedmineTests(Stage stage) : RealApplicationTest(stage)
{
    private const string Instance = "redmine/instances/default";

    protected override string Table => "journals";

    protected override int HookCount => 2;

    private string[] Attachments => TextsIn("files");

    private string[] Mails => TextsIn("mails");

    [Fact]
    public async Task The_file_of_an_attachment_that_is_rolled_back_is_deleted()
    {
        using ProgramTransaction transaction = await BeginAsync();
        await CreateIssueAsync(transaction, Id);
        Assert.Contains(Id, Attachments);
        await EndAsync(transaction, commits: false);

        await UntilAsync("the file is deleted", () => !Attachments.Contains(Id));
    }

    [Fact]
    public async Task An_attachment_s_file_is_deleted_only_after_the_commit()
    {
        JsonNode issue = (await CreateIssueAsync(null, Id))["id"]!;
        using ProgramTransaction undone = await BeginAsync();
        await CallAsync(undone, HttpMethod.Delete, $"issues/{issue}.json", HttpStatusCode.NoContent);
        await EndAsync(undone, commits: false);

        Assert.Contains(
            "order.txt", await CallAsync(null, HttpMethod.Get, $"issues/{issue}.json?include=attachments"));
        Assert.Contains(Id, Attachments);

        using ProgramTransaction committed = await BeginAsync();
        await CallAsync(committed, HttpMethod.Delete, $"issues/{issue}.json", HttpStatusCode.NoContent);
        Assert.Contains(Id, Attachments);
        await EndAsync(committed, commits: true);

        await UntilAsync("the file is deleted", () => !Attachments.Contains(Id));
    }

    protected override async Task<string[]> PrepareAsync(ClientFolder folder)
    {
        await DebianRoot.InstallGemAsync(Stage);
        await DebianRoot.RunAsync(Stage, $$"""
            mkdir redmine
            tar -chC /usr/share/redmine --exclude=./{instances,Gemfile.lock,config/database.yml} . | tar -xC redmine
            sed -i '/redmine_detect_update/d' redmine/config/environments/production.rb # it would compile the assets
            mkdir -p {{Instance}}/{config,files,log,mails,tmp} && cd {{Instance}}
            echo secret >config/secret_key.txt
            echo 'production: { adapter: postgresql, host: 127.0.0.1, username: ccr, database: {{Stage.Database}} }' \
              >config/database.yml
            cat >config/configuration.yml <<END
            default:
              email_delivery:
                delivery_method: :file
                file_settings: { location: $PWD/mails }
            END
            cd ../.. && sed -i "/^group :\(development\|test\)/,/^end/d" Gemfile
            echo 'gem "pg"; gem "puma"; gem "ccr-client", require: ENV.key?("CCR_SOCKET")' >Gemfile.local
            bundle install --local
            ruby -r ./config/environment -e 'ActiveRecord::Base.connection_pool.migration_context.migrate'
            ruby -r ./config/environment ../redmine_setup.rb
            """);
        return DebianRoot.Puma(Stage, "--dir", "redmine");
    }

    protected override Task<string> RowsAsync(string name) => QueryAsync($"""
        SELECT coalesce(string_agg(concat_ws(' ', kind, text), ', ' ORDER BY kind, text), 'none') FROM (
            SELECT 'issue' AS kind, concat_ws(' ', subject, status_id, done_ratio, lock_version, root_id = id) AS text
            FROM issues WHERE subject = '{name}'
            UNION ALL SELECT 'file', concat_ws(' ', filename, container_type, author_id)
            FROM attachments WHERE digest = encode(sha256('{name}'), 'hex')
            UNION ALL SELECT 'note', concat_ws(' ', notes, user_id, prop_key, old_value, value)
            FROM journals LEFT JOIN journal_details ON journal_id = journals.id WHERE notes LIKE '%{name}') AS found
        """);

    /// <summary>Each mail's subject and sender, without the issue's number.</summary>
    protected override Task<string[]> HooksAsync(string name) => Task.FromResult<string[]>(
    [
        .. Mails.SelectMany(file => Mail().Matches(file))
            .Where(mail => mail.Groups["subject"].Value.Contains(name))
            .Select(mail => $"{mail.Groups["subject"]} from {mail.Groups["sender"]}"),
    ]);

    private protected override async Task OperateAsync(ProgramTransaction? transaction, string name)
    {
        JsonNode id = (await CreateIssueAsync(transaction, name))["id"]!;
        JsonContent change = JsonContent.Create(new { issue = new { notes = $"Packed {name}", done_ratio = 50 } });
        await change.LoadIntoBufferAsync();
        await CallAsync(transaction, HttpMethod.Put, $"issues/{id}.json", HttpStatusCode.NoContent, change);
    }

    [GeneratedRegex(
        @"^Subject: [^\]]*\] (?<subject>[^\r\n]*)[\s\S]*?^X-Redmine-Sender: (?<sender>\w*)",
        RegexOptions.Multiline)]
    private static partial Regex Mail();

    /// <summary>A hook may delete a file meanwhile.</summary>
    private string[] TextsIn(string folder) => Stage.Folder
        .Command("find", $"{Instance}/{folder}", "-type", "f", "-exec", "cat", "{}", ";", "-printf", @"\0")
        .Run(expected: null).Output.Split('\0');

    /// <summary>The issue's attachment contains its subject.</summary>
    private async Task<JsonNode> CreateIssueAsync(ProgramTransaction? transaction, string subject)
    {
        StringContent file = new(subject, null, "application/octet-stream");
        string upload = await CallAsync(transaction, HttpMethod.Post, "uploads.json", HttpStatusCode.Created, file);
        var attachment = new { token = $"{JsonNode.Parse(upload)!["upload"]!["token"]}", filename = "order.txt" };
        JsonContent issue =
            JsonContent.Create(new { issue = new { project_id = "shop", subject, uploads = new[] { attachment } } });
        await issue.LoadIntoBufferAsync();
        return JsonNode.Parse(
            await CallAsync(transaction, HttpMethod.Post, "issues.json", HttpStatusCode.Created, issue))!["issue"]!;
    }

    private Task<string> CallAsync(
        ProgramTransaction? transaction,
        HttpMethod method,
        string path,
        HttpStatusCode expected = HttpStatusCode.OK,
        HttpContent? content = null)
    {
        HttpRequestMessage request = new(method, path) { Content = content };
        request.Headers.Authorization = new("Basic", Convert.ToBase64String("admin:admin"u8));
        return SendAsync(transaction, request, expected);
    }
}
