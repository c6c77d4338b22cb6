[assembly: Needs(Prerequisites.LinuxOrWindows, Namespace = "Ccr.Resources.Files.Tests")]
