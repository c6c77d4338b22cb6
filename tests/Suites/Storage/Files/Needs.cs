[assembly: Needs("Linux", Namespace = "Ccr.Resources.Files.Tests")]
