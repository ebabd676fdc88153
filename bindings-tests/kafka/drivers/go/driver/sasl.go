package driver

import (
	"crypto/tls"
	"crypto/x509"
	"os"
)

// These say how a driver logs in. Without a login, the mechanism is empty.
var (
	Mechanism = os.Getenv("LOGIN_MECHANISM")
	User      = os.Getenv("LOGIN_USER")
	Secret    = os.Getenv("LOGIN_SECRET")
)

// TLS returns settings that trust only the authority of the login.
func TLS() *tls.Config {
	pem, err := os.ReadFile(os.Getenv("LOGIN_TRUST"))
	if err != nil {
		panic(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(pem)
	return &tls.Config{RootCAs: trusted}
}
