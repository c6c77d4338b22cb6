using Ccr.Protocol.Apdus;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.Osi;

/// <content>A-ASSOCIATE. Session, presentation, ACSE and CCR all negotiate in this one exchange.</content>
internal sealed partial class OsiAssociation
{
    private const string CcrRequired = "C-INITIALIZE with CCR version 2 and static commitment is required.";

    private OsiTarget? _target;
    private InitializeRi? _initialize;

    /// <summary>Creates the calling end. Without <paramref name="initialize"/>, it carries no branches.</summary>
    public static OsiAssociation Initiator(
        OsiIdentifiers identifiers, EntityTitle ownTitle, OsiTarget target, InitializeRi? initialize)
    {
        OsiAssociation association = new(identifiers, ownTitle, true) { _target = target, _initialize = initialize };
        association._transport.Connect(target.TransportSelector);
        return association;
    }

    /// <summary>Creates the called end. It answers to any selectors.</summary>
    public static OsiAssociation Responder(OsiIdentifiers identifiers, EntityTitle ownTitle) =>
        new(identifiers, ownTitle, false);

    /// <summary>Before answering a standard partner: rejects Ccr's own syntaxes, even if it proposed them.</summary>
    public void RejectExtensions() => _contexts.RemoveExtensions();

    /// <summary>Answers <see cref="AssociateRequested"/> positively.</summary>
    public void Accept(InitializeRc? initialize)
    {
        if (_phase == Phase.AwaitingUser)
        {
            _phase = Phase.Open;
            _mapping.Units = initialize?.Requirements ?? default;
            _session.Open([], Response(AcseDiagnostic.None, InformationOf(initialize)).Encode(SpduKind.Accept));
        }
    }

    /// <summary>Refuses in ACSE.</summary>
    public void Refuse(AcseDiagnostic diagnostic, string why, RefusalCode code = RefusalCode.NotPermitted)
    {
        if (_phase == Phase.AwaitingUser)
        {
            ConnectPpdu response = Response(diagnostic, Explain(new Refusal(code, why)));
            Refuse(SessionRefusal.RejectedByUser, response.Encode(SpduKind.Refuse), why);
        }
    }

    /// <summary>Refuses in the presentation layer.</summary>
    public void Refuse(PresentationRefusal reason, string why) =>
        Refuse(SessionRefusal.RejectedByUser, new ConnectPpdu { Reason = reason }.Encode(SpduKind.Refuse), why);

    private void Refuse(SessionRefusal reason, ReadOnlySpan<byte> ppdu, string why)
    {
        if (_phase == Phase.AwaitingUser)
        {
            _session.Refuse(reason, ppdu);
            Finish(EndKind.Refused, new Refusal(RefusalCode.NotPermitted, why), awaitsClose: true);
        }
    }

    private void SendConnect()
    {
        List<ContextProposal> proposals = _contexts.Propose(_target!.IsNode);
        AcseApdu aarq = new(AcseKind.Aarq)
        {
            Context = _identifiers.ApplicationContext,
            Called = _target.Title,
            Sender = _ownTitle,
            Information = InformationOf(_initialize),
        };
        ConnectPpdu ppdu = new()
        {
            CalledSelector = _target.PresentationSelector,
            Proposals = proposals,
            Values = [DataValue.Of(_contexts[Syntax.Acse]!.Value, aarq)],
        };
        _session.Open(_target.SessionSelector, ppdu.Encode(SpduKind.Connect));
    }

    /// <summary>Another application needs other functional units, so its context is the more useful reason.</summary>
    private void ReceiveConnect(in Spdu spdu, List<OsiEvent> events)
    {
        _phase = Phase.AwaitingUser;
        string? sessionError = _session.Negotiate(spdu);
        ConnectPpdu ppdu = ConnectPpdu.Read(spdu.Kind, spdu.UserData, out BerStatus status);
        _contexts.Define(ppdu.Proposals);
        if (!spdu.HasVersion2)
        {
            Refuse(SessionRefusal.VersionNotSupported, [], sessionError!);
        }
        else if (!status.Ok)
        {
            Refuse(PresentationRefusal.NotSpecified, $"The peer sent no valid CP in normal mode. {status}");
        }
        else if (ppdu.Unsupported is { } reason)
        {
            Refuse(reason, $"The presentation connection cannot be provided: {reason}.");
        }
        else if (AcseApdu.Decode(_contexts.Find(ppdu.Values, Syntax.Acse)) is not { Kind: AcseKind.Aarq } aarq)
        {
            Refuse(PresentationRefusal.UserDataNotReadable, "The peer sent no valid AARQ.");
        }
        else if (aarq.Context != _identifiers.ApplicationContext)
        {
            Refuse(AcseDiagnostic.ApplicationContextNotSupported, OtherContext(aarq));
        }
        else if (sessionError is not null)
        {
            Refuse(SessionRefusal.ImplementationRestriction, [], sessionError);
        }
        else
        {
            ReceiveRequest(aarq, events);
        }
    }

    private void ReceiveRequest(AcseApdu aarq, List<OsiEvent> events)
    {
        InitializeRi? initialize = InitializeIn(aarq) as InitializeRi;
        if (!aarq.HasVersion1)
        {
            Refuse(AcseDiagnostic.NoCommonAcseVersion, "ACSE version 1 is required.");
        }
        else if (!aarq.Called.IsCompatibleWith(_ownTitle))
        {
            Refuse(
                aarq.Called.HasApTitleOf(_ownTitle)
                    ? AcseDiagnostic.CalledAeQualifierNotRecognized
                    : AcseDiagnostic.CalledApTitleNotRecognized,
                $"The called title is {aarq.Called}, but {_ownTitle} listens at this address.");
        }
        else if (_contexts[Syntax.Ccr] is null
            || (initialize is null ? !_contexts.HasExtensions : !IsSupported(initialize)))
        {
            Refuse(AcseDiagnostic.NoReasonGiven, CcrRequired);
        }
        else
        {
            events.Add(new AssociateRequested(aarq.Sender, initialize, _contexts.HasExtensions));
        }
    }

    private void ReceiveAccept(in Spdu spdu, List<OsiEvent> events)
    {
        ConnectPpdu ppdu = ConnectPpdu.Read(spdu.Kind, spdu.UserData, out BerStatus status);
        AcseApdu? aare = AcseApdu.Decode(_contexts.Find(ppdu.Values, Syntax.Acse));
        InitializeRc? initialize = _initialize is null ? null : InitializeIn(aare) as InitializeRc;
        string? error = _session.Negotiate(spdu) is { } sessionError ? sessionError
            : !status.Ok || aare is not { Kind: AcseKind.Aare, IsAccepted: true } ? "The peer sent no valid AARE."
            : aare.Context != _identifiers.ApplicationContext ? OtherContext(aare)
            : !_contexts.AreAllAccepted(ppdu.Results) ? "The peer rejected a presentation context."
                + (_target!.IsNode ? " If it is not a Ccr node, list it under Partners instead of Peers." : "")
            : !aare.Sender.IsCompatibleWith(_target!.Title) ? $"{_target.Title} was called, but {aare.Sender} answered."
            : _initialize is not null && !IsSupported(initialize) ? CcrRequired
            : null;
        if (error is not null)
        {
            Fail(error);
            return;
        }

        _phase = Phase.Open;
        _mapping.Units = (initialize?.Requirements & _initialize?.Requirements) ?? default;
        events.Add(new AssociateAccepted(initialize));
    }

    private void ReceiveRefuse(in Spdu spdu)
    {
        ConnectPpdu ppdu = ConnectPpdu.Read(spdu.Kind, spdu.UserData, out _);
        AcseApdu? aare = AcseApdu.Decode(_contexts.Find(ppdu.Values, Syntax.Acse));
        string reason = aare is not null ? $"ACSE diagnostic {aare.Diagnostic}"
            : ppdu.Reason is not null ? $"presentation reason {ppdu.Reason}"
            : $"session reason {spdu.Reason}";
        Finish(EndKind.ByPeer, ReasonIn(aare) ?? new Refusal(
            ppdu.Reason == PresentationRefusal.LocalLimitExceeded ? RefusalCode.Limit : RefusalCode.NodeUnreachable,
            $"The peer refused the association with the {reason}."));
    }

    private ConnectPpdu Response(AcseDiagnostic diagnostic, List<DataValue> information)
    {
        AcseApdu aare = new(AcseKind.Aare)
        {
            Context = _identifiers.ApplicationContext,
            IsAccepted = diagnostic == AcseDiagnostic.None,
            Diagnostic = diagnostic,
            Sender = _ownTitle,
            Information = information,
        };
        return new() { Results = _contexts.Results(), Values = [DataValue.Of(_contexts[Syntax.Acse]!.Value, aare)] };
    }

    private List<DataValue> InformationOf(Apdu? initialize) =>
        initialize is null ? [] : [DataValue.Of(_contexts[Syntax.Ccr]!.Value, _contexts.ToWire(initialize))];

    private Apdu? InitializeIn(AcseApdu? carrier) =>
        Apdu.Decode(_contexts.Find(carrier?.Information ?? [], Syntax.Ccr), out _) is { } apdu
            ? _contexts.FromWire(apdu)
            : null;

    private string OtherContext(AcseApdu apdu) => $"The peer's application context is {apdu.Context}, but this "
        + $"node's is {_identifiers.ApplicationContext} (setting OsiArc).";

    private static bool IsSupported(InitializeApdu? initialize) => initialize is not null
        && initialize.Version.HasFlag(VersionNumber.Version2)
        && initialize.Requirements.HasFlag(CcrRequirements.StaticCommitment);
}
