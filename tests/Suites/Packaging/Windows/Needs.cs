[assembly: Needs("wine /usr/lib/wine/wine64 script", Namespace = "Ccr.Windows")]
