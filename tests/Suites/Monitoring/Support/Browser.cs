using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using PuppeteerSharp;

namespace Ccr.Monitoring.Tests.Support;

/// <summary>The console in headless Chromium. Screenshots go to artifacts/console.</summary>
internal sealed class Browser : IAsyncDisposable
{
    private readonly IBrowser _browser;
    private readonly ConcurrentQueue<string> _faults = [];

    private Browser(IBrowser browser, IPage page) => (_browser, Page) = (browser, page);

    public IPage Page { get; }

    public static async Task<Browser> OpenAsync(string url)
    {
        int timeoutMs = (int)Eventually.Limit.TotalMilliseconds;
        IBrowser chromium = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = Prerequisites.Find("chromium"),
            Timeout = timeoutMs,
            DefaultViewport = new ViewPortOptions { Width = 1312, Height = 900 },
            Args =
            [
                "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                "--disable-component-update", "--disable-sync", "--no-proxy-server",
                "--host-resolver-rules=\"MAP * ~NOTFOUND, EXCLUDE 127.0.0.1\"",
                .. Environment.IsPrivilegedProcess ? ["--no-sandbox"] : Array.Empty<string>(),
            ],
        });
        try
        {
            Browser browser = new(chromium, await chromium.NewPageAsync());
            browser.Page.DefaultTimeout = browser.Page.DefaultNavigationTimeout = timeoutMs;
            browser.Page.PageError += (_, error) => browser._faults.Enqueue(error.Message);
            browser.Page.Request += (_, sent) =>
            {
                if (!sent.Request.Url.StartsWith(url, StringComparison.Ordinal) || sent.Request.Method.Method != "GET")
                {
                    browser._faults.Enqueue($"{sent.Request.Method} {sent.Request.Url}");
                }
            };
            await browser.Page.GoToAsync(url);
            return browser;
        }
        catch
        {
            await chromium.DisposeAsync();
            throw;
        }
    }

    public static string Section(string title) => $"section[aria-label='{title}']";

    public Task<int> CountAsync(string selector) =>
        Page.EvaluateFunctionAsync<int>("selector => document.querySelectorAll(selector).length", selector);

    public Task<string> TextAsync(string selector) =>
        Page.EvaluateFunctionAsync<string>("selector => document.querySelector(selector)?.textContent ?? ''", selector);

    /// <summary>Waits until the element has all these texts.</summary>
    public Task ShowsAsync(string selector, params string[] texts) => Eventually.PassesAsync(async () =>
    {
        string shown = await TextAsync(selector);
        Assert.True(
            texts.All(shown.Contains),
            $"{selector} lacks one of {string.Join(" | ", texts)}: {await TextAsync("body")}");
    });

    /// <summary>Takes a screenshot, and checks the page's accessibility, width and requests.</summary>
    public async Task InspectAsync(string name)
    {
        string folder = Directory.CreateDirectory(Path.Combine(ThisBuild.Artifacts, "console")).FullName;
        await Page.ScreenshotAsync(
            Path.Combine(folder, name + ".png"),
            new ScreenshotOptions { FullPage = await CountAsync("dialog[open]") == 0 });
        if (await Page.EvaluateExpressionAsync<bool>("!window.axe"))
        {
            await Page.EvaluateExpressionAsync(new BundledAxeScriptProvider().GetScript());
        }

        // The page is paused, so that no element changes while its contrast is measured.
        string violations = await Page.EvaluateFunctionAsync<string>("""
            async () => {
              document.getElementById('pause').click();
              const { violations } = await axe.run({ preload: false, resultTypes: ['violations'] });
              document.getElementById('pause').click();
              return violations.map(v => `${v.id}: ${v.nodes[0].html} ${v.nodes[0].failureSummary}`).join('\n');
            }
            """);
        Assert.True(violations.Length == 0, violations);
        Assert.True(await Page.EvaluateExpressionAsync<bool>("document.documentElement.scrollWidth <= innerWidth"));
        Assert.DoesNotMatch("undefined|NaN|\\[object", await TextAsync("body"));
        Assert.Empty(_faults);
    }

    public ValueTask DisposeAsync() => _browser.DisposeAsync();
}
