[assembly: Needs(Prerequisites.LinuxOrWindows, Namespace = "Ccr.Os.Tests")]
