// CertificateExpiry: the warnings and metrics about certificates that expire, for members and proxies.
//
// It reads the certificates from TLS contexts, and takes their urgency and the advice from Diagnosis. It never rejects a certificate.
