using Microsoft.Extensions.Options;

namespace Ccr.Runtime.Tests;

/// <summary>Services and databases are Servers of one manager: under one name, no action could commit.</summary>
public sealed class ServiceNameTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData("Ccr:ServeAs=billing")]
    [InlineData("Ccr:Services:billing=http://billing.example/")]
    public async Task A_service_with_the_name_of_a_database_is_refused_at_the_start(string setting)
    {
        Db billing = await DatabaseAsync("billing");
        Exception told = await Assert.ThrowsAsync<OptionsValidationException>(
            () => StartAsync([billing], ccr => ccr.UseConfiguration(Configuration(setting))));
        Assert.Contains("'billing' names both a service and a database", told.Message);
    }
}
