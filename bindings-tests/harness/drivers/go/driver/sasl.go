package driver

import (
	"crypto/tls"
	"crypto/x509"
	"os"
)

// These say how a driver authenticates. Without SASL, the mechanism is empty.
var (
	Mechanism = os.Getenv("SASL_MECHANISM")
	User      = os.Getenv("SASL_USER")
	Secret    = os.Getenv("SASL_SECRET")
)

// TLS returns settings that trust only the given certificate authority.
func TLS() *tls.Config {
	pem, err := os.ReadFile(os.Getenv("SASL_TRUST"))
	if err != nil {
		panic(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(pem)
	return &tls.Config{RootCAs: trusted}
}
