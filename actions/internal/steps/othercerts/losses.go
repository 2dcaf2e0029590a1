package othercerts

import (
	"crypto/x509"
	"encoding/asn1"
	"slices"
	"strings"

	"certbook/actions/internal/hostio/issue"
	"certbook/actions/kube"
	"certbook/engine"
	"certbook/schema/display"
)

// This file names the extensions and SANs of a certificate that its successor lacks. They have the names that openssl uses.

const subjectAltName = "2.5.29.17"

// keptExtensions are those that a new certificate gets, and the identifiers of the two keys, which do not fit a new key.
var keptExtensions = []string{
	"2.5.29.14", // subjectKeyIdentifier
	"2.5.29.15", // keyUsage
	subjectAltName,
	"2.5.29.19", // basicConstraints
	"2.5.29.35", // authorityKeyIdentifier
	"2.5.29.37", // extendedKeyUsage
}

// extensionNames has the usual ones among the other extensions.
var extensionNames = map[string]string{
	"2.5.29.18":              "issuerAltName",
	"2.5.29.31":              "crlDistributionPoints",
	"2.5.29.32":              "certificatePolicies",
	"1.3.6.1.5.5.7.1.1":      "authorityInfoAccess",
	"1.3.6.1.5.5.7.1.24":     "tlsfeature",
	"2.16.840.1.113730.1.1":  "nsCertType",
	"2.16.840.1.113730.1.13": "nsComment",
}

// otherNameTag is the tag of a SAN whose first element is the OID of its type.
const otherNameTag = 0

// lostNameTypes has the types of SAN that a new certificate does not get, by their tag in RFC 5280.
var lostNameTypes = map[int]string{otherNameTag: "otherName", 3: "x400Address", 4: "dirName", 5: "ediPartyName", 8: "RID"}

// warnOfLosses says what a certificate has and its successor will lack. An external CA may add extensions of its own accord.
func (w work) warnOfLosses(c *Certificate) []string {
	lost := unusualParts(c.Leaf())
	if answer, isExternal := w.exchange.answered[c.Path].Issuer.(*issue.External); isExternal {
		added := unusualParts(answer.Chain[0])
		lost = slices.DeleteFunc(lost, func(part string) bool { return slices.Contains(added, part) })
	}
	if len(lost) == 0 {
		return nil
	}
	return []string{display.Message("the new certificate in %s lacks these extensions or SANs of the old one: %s; "+
		"if a client needs them, have the CA issue it with them", c.Path, strings.Join(lost, ", "))}
}

// warnOfUnrequestedNames names the SANs that the signing request for a certificate leaves out.
func warnOfUnrequestedNames(target kube.Found) []string {
	lost := unusualNames(target.Leaf())
	if len(lost) == 0 {
		return nil
	}
	return []string{display.Message("the signing request for %s lacks these SANs of the old certificate: %s; "+
		"if a client needs them, ask the CA to add them", target.Path, strings.Join(lost, ", "))}
}

// unusualParts returns the SANs and extensions that Certbook does not copy.
func unusualParts(c *x509.Certificate) []string {
	parts := unusualNames(c)
	for _, extension := range c.Extensions {
		id := extension.Id.String()
		if name, isKnown := extensionNames[id]; isKnown {
			parts = append(parts, name)
		} else if !slices.Contains(keptExtensions, id) {
			parts = append(parts, id)
		}
	}
	return parts
}

// unusualNames returns the types of the SANs that Certbook does not copy, each once.
func unusualNames(c *x509.Certificate) (types []string) {
	var names []asn1.RawValue
	for _, extension := range c.Extensions {
		if extension.Id.String() == subjectAltName {
			_, _ = asn1.Unmarshal(extension.Value, &names) // The parser of the certificate has read this list already.
		}
	}
	for _, name := range names {
		text, isLost := lostNameTypes[name.Tag]
		var id asn1.ObjectIdentifier
		if _, err := asn1.Unmarshal(name.Bytes, &id); err == nil && name.Tag == otherNameTag {
			text += ":" + id.String()
		}
		if isLost && !slices.Contains(types, text) {
			types = append(types, text)
		}
	}
	return types
}

func warningsOf(changes []engine.Change) (warnings []string) {
	for _, change := range changes {
		warnings = append(warnings, change.Warnings...)
	}
	return warnings
}
