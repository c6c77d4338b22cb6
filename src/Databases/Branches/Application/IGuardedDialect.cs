namespace Ccr.Resources.Xa;

/// <summary>A dialect whose databases each need an <see cref="IBranchGuard"/>.</summary>
internal interface IGuardedDialect
{
    IBranchGuard CreateGuard(XaDatabase database);
}
