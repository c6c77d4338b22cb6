using System.ComponentModel;
using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>A branch cannot be named in a database; the message says why and what to do.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class XaNameException(string message) : CcrException(message);
