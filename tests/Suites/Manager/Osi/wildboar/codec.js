// Drives Wildboar's presentation and ACSE codecs for WildboarTests.
//   codec.js aarq ARC          prints an AARQ of the partner ARC.3.1 in hexadecimal
//   codec.js TYPE=HEX ...      decodes each PPDU, and prints one line about it
// These codecs need asn1-ts 8. Their later versions depend on packages that are not on npm.
const { BERElement, External, ObjectIdentifier } = require("asn1-ts");

const acse = (type) => require(`@wildboar/acse/src/lib/modules/ACSE-1/${type}.ta`);
const presentation = (type) => require(`@wildboar/copp/src/lib/modules/ISO8823-PRESENTATION/${type}.ta`);
const ACSE_CONTEXT = 1;
const CCR_CONTEXT = 3;

function elementOf(hex) {
    const element = new BERElement();
    if (element.fromBytes(Buffer.from(hex, "hex")) !== hex.length / 2) throw new Error(`Bytes follow the PDU: ${hex}`);
    return element;
}

function encodeRequest(arc) {
    const { AARQ_apdu, _encode_AARQ_apdu } = acse("AARQ-apdu");
    const request = Object.assign(new AARQ_apdu(), {
        aSO_context_name: ObjectIdentifier.fromString(`${arc}.1`),
        calling_AP_title: { ap_title_form2: ObjectIdentifier.fromString(`${arc}.3.1`) },
        calling_AE_qualifier: { aso_qualifier_form2: 1 },
        implementation_information: "Wildboar",
        user_information: [new External(undefined, CCR_CONTEXT, undefined, elementOf("AB00"))],
    });
    return Buffer.from(_encode_AARQ_apdu(request, () => new BERElement()).toBytes()).toString("hex");
}

function describeValue(list) {
    const value = list.presentation_data_values.single_ASN1_type;
    if (Number(list.presentation_context_identifier) !== ACSE_CONTEXT) return `[${value.tagNumber}]`;
    const [[kind, apdu]] = Object.entries(acse("ACSE-apdu")._decode_ACSE_apdu(value));
    if (apdu._unrecognizedExtensionsList.length > 0) throw new Error(`The ${kind} has unknown components.`);
    return [kind, apdu.aSO_context_name, ...Object.values(apdu.result_source_diagnostic ?? {})].join(" ").trim();
}

function describe(argument) {
    const [type, hex] = argument.split("=");
    const decoded = presentation(type)[`_decode_${type.replace("-", "_")}`](elementOf(hex));
    const ppdu = decoded.aru_ppdu ?? decoded.arp_ppdu ?? decoded;
    const parameters = ppdu.normal_mode_parameters ?? ppdu;
    const values = (parameters.user_data ?? parameters).fully_encoded_data;
    return `${type} ${values ? values.map(describeValue).join(" ") : `reason ${parameters.provider_reason}`}`;
}

const words = process.argv.slice(2);
console.log(words[0] === "aarq" ? encodeRequest(words[1]) : words.map(describe).join("\n"));
