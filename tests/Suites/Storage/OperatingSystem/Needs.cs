[assembly: Needs("Linux", Namespace = "Ccr.Os.Tests")]
