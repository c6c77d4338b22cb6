[assembly: Needs("Linux")]
