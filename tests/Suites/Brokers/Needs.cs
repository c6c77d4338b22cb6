[assembly: Needs("postgres")]
