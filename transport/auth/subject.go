package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// VerifySubject checks a Zabbix peer: its chain must lead to one of the authorities, and pass [CheckSubject].
// Zabbix identifies a peer by its subject, and shows one certificate as client and as server. Host names do not count.
func (a *Authorities) VerifySubject(chain []*x509.Certificate, subject string) error {
	if len(chain) == 0 {
		return errors.New("the peer showed no certificate")
	}
	options := x509.VerifyOptions{
		Roots: a.Pool(), Intermediates: x509.NewCertPool(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, cert := range chain[1:] {
		options.Intermediates.AddCert(cert)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return err
	}
	return CheckSubject(chain[0], subject)
}

// CheckSubject compares the subject of a verified certificate with a text. The error quotes the certificate's subject.
// The text is what OpenSSL prints with -nameopt RFC2253,-esc_msb. The spelling of [pkix.RDNSequence] matches too.
func CheckSubject(cert *x509.Certificate, subject string) error {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(cert.RawSubject, &name); err != nil {
		return fmt.Errorf("read the certificate's subject: %w", err)
	}
	shown := spell(name, "+")
	if subject != shown && subject != spell(name, ",") && subject != name.String() {
		return fmt.Errorf("the certificate has another subject: %s", shown)
	}
	return nil
}

// attributeNames are OpenSSL's names for the attributes that Go prints in hex or in upper case.
var attributeNames = map[string]string{
	"1.2.840.113549.1.9.1": "emailAddress", "0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
	"2.5.4.5": "serialNumber", "2.5.4.9": "street", "2.5.4.17": "postalCode",
}

// spell writes a name with OpenSSL's words and order. plus joins the attributes of one multi-valued part.
func spell(name pkix.RDNSequence, plus string) string {
	var parts []string
	for _, set := range slices.Backward(name) {
		var attributes []string
		for _, attribute := range slices.Backward(set) {
			text := pkix.RDNSequence{{attribute}}.String()
			if word := attributeNames[attribute.Type.String()]; word != "" {
				escaped := pkix.Name{CommonName: fmt.Sprint(attribute.Value)}.String()
				text = word + "=" + strings.TrimPrefix(escaped, "CN=")
			}
			attributes = append(attributes, text)
		}
		parts = append(parts, strings.Join(attributes, plus))
	}
	return strings.Join(parts, ",")
}
