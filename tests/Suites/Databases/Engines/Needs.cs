[assembly: Needs("postgres", Namespace = "Ccr.Engines.Tests")]
