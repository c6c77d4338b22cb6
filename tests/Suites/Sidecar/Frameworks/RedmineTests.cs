using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;

namespace Ccr.Sidecar.Tests.Frameworks;

/// <summary>Debian's Redmine as a service. Its only changes are the database's port, and ccr_rails.rb.</summary>
[Trait("Category", "Long")]
[Needs($"puma {Installed}/config.ru /usr/share/doc/ruby-pg/copyright")]
public sealed class RedmineTests(Stage stage) : StageTest(stage)
{
    private const string Installed = "/usr/share/redmine", Instance = "redmine/instances/default";
    private const string Migrate = "ActiveRecord::Base.connection.migration_context.migrate";

    private string[] Attachments => TextsIn("files");

    private string[] Mails => TextsIn("mails");

    [Fact]
    public async Task An_issue_s_mail_is_sent_only_after_the_commit()
    {
        foreach ((string subject, bool commits) in ((string, bool)[])[($"dropped-{Id}", false), ($"kept-{Id}", true)])
        {
            using ProgramTransaction transaction = await BeginAsync();
            await CreateIssueAsync(transaction, subject);
            await EndAsync(transaction, commits);
        }

        await UntilAsync("the mail is sent", () => Mails.Any(mail => mail.Contains($"kept-{Id}")));
        await UntilAsync("the dropped issue's file is deleted", () => !Attachments.Contains($"dropped-{Id}"));
        Assert.DoesNotContain(Mails, mail => mail.Contains($"dropped-{Id}"));
        Assert.Contains($"kept-{Id}", Attachments);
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
        await folder.Command("bash", "-ec", $$"""
            cp -R {{Installed}} redmine && rm redmine/{instances,Gemfile.lock,config/database.yml}
            mkdir -p {{Instance}}/{config,files,log,mails,tmp} && cd redmine
            cp ../ccr_rails.rb config/initializers
            echo 'gem "pg"; gem "puma"' >Gemfile.local && cd ../{{Instance}}
            echo secret >config/secret_key.txt
            echo 'production: { adapter: postgresql, host: 127.0.0.1, username: ccr, database: stock }' \
              >config/database.yml
            cat >config/configuration.yml <<END
            default:
              email_delivery:
                delivery_method: :file
                file_settings: { location: $PWD/mails }
            END
            """).RunAsync();
        foreach (string step in (string[])[Migrate, "load '../redmine_setup.rb'"])
        {
            string[] words = ["ruby", "-C", "redmine", "-r", "./config/environment", "-e", step];
            await (await Stage.UnprivilegedAsync(words)).RunAsync();
        }

        return ["puma", "--dir", "redmine", "-e", "production", "-b", $"tcp://127.0.0.1:{Stage.Port}"];
    }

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
