package miniovolume

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

const (
	serverConfigKey = "config/config.json"
	temporaryPrefix = iamPrefix + "sts/"
)

// ConfigReview lists the settings of MinIO that affect safety or access, and that Partstore does not apply.
// Each entry is a complete message without secrets.
type ConfigReview struct {
	Refusals []string // serving the volume would allow more than MinIO did, or could not read its data
	Warnings []string
}

// serverConfig is what "mc admin config set" stores: settings by subsystem and target.
type serverConfig map[string]map[string]configSettings

type configSettings []struct{ Key, Value string }

func (s configSettings) value(key string) string {
	for _, setting := range s {
		if setting.Key == key {
			return setting.Value
		}
	}
	return ""
}

// value returns a setting of a subsystem's default target.
func (c serverConfig) value(subsystem, key string) string { return c[subsystem]["_"].value(key) }

// uses reports whether a target of a subsystem has a value for key, and is not switched off.
func (c serverConfig) uses(subsystem, key string) bool {
	for _, target := range c[subsystem] {
		if target.value(key) != "" && !switchedOff(target.value("enable")) {
			return true
		}
	}
	return false
}

func switchedOff(value string) bool {
	return slices.Contains([]string{"off", "false", "f", "0", "disabled"}, strings.ToLower(value))
}

func (c serverConfig) usesLDAP() bool     { return c.uses("identity_ldap", "server_addr") }
func (c serverConfig) rootDisabled() bool { return switchedOff(c.value("api", "root_access")) }

func parseServerConfig(text []byte) (c serverConfig, err error) {
	err = decodeIdentity(text, &c)
	return c, err
}

// serverConfig returns the stored configuration, which is empty if the volume has none.
func (v *Volume) serverConfig() (c serverConfig, err error) {
	text, err := v.ReadConfig(serverConfigKey)
	if errors.Is(err, ErrNotFound) {
		// A wrong key must not make every identity look damaged, so try it on another file.
		if _, err = v.ReadConfig(iamPrefix + "format.json"); !failedFor(err, ReasonKey, ReasonKES, ReasonIO) {
			return nil, nil
		}
	}
	if failedFor(err, ReasonKey, ReasonKES, ReasonIO) {
		return nil, fmt.Errorf("cannot read MinIO's configuration: %w", err)
	}
	if err == nil {
		c, err = parseServerConfig(text)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read MinIO's configuration, which may limit access: %w. If %s/%s is damaged, restore it from a backup, "+
			"or move it out of the volume to accept MinIO's defaults", err, SystemBucket, serverConfigKey)
	}
	return c, nil
}

func failedFor(err error, reasons ...Reason) bool {
	var failure *UnreadableError
	return errors.As(err, &failure) && slices.Contains(reasons, failure.Reason)
}

func resetInMinIO(subsystem string) string {
	return fmt.Sprintf(`run "mc admin config reset ALIAS %s" on MinIO`, subsystem)
}

// identityRefusals lists the settings under which the stored identities do not say who may do what.
func (c serverConfig) identityRefusals() (refusals []string) {
	for _, subsystem := range []string{"policy_plugin", "policy_opa"} {
		if c.uses(subsystem, "url") {
			refusals = append(refusals, "MinIO lets a plugin authorize requests, so its stored policies may allow more than it did. To use these policies, "+resetInMinIO(subsystem))
		}
	}
	if c.uses("etcd", "endpoints") {
		refusals = append(refusals, "MinIO keeps its identities in etcd, so those in the volume may be outdated. Migrate from the running MinIO; see docs/guides/migrate-from-minio.md")
	}
	return refusals
}

// ReviewConfig examines MinIO's stored configuration. environ has the server's variables as NAME=VALUE.
// They override stored settings, as in MinIO; most of them are not reviewed here.
func (v *Volume) ReviewConfig(environ []string) (ConfigReview, error) {
	c, err := v.serverConfig()
	if err != nil {
		return ConfigReview{}, err
	}
	env := map[string]string{}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		env[name] = value
	}
	var users, temporary int
	for key, err := range v.ListSystem(iamPrefix) {
		switch {
		case err != nil:
			return ConfigReview{}, fmt.Errorf("cannot read MinIO's identities: %w", err)
		case strings.HasPrefix(key, iamPrefix+"users/"):
			users++
		case strings.HasPrefix(key, temporaryPrefix):
			temporary++
		}
	}
	r := ConfigReview{Refusals: c.refusals(env, v.keys), Warnings: c.warnings(env)}
	if users > 0 && !c.usesLDAP() && env["MINIO_IDENTITY_LDAP_SERVER_ADDR"] != "" && !switchedOff(env["MINIO_IDENTITY_LDAP_ENABLE"]) {
		r.Refusals = append(r.Refusals, "LDAP is not supported, and the volume has users of MinIO's own, which LDAP replaced. To enable these users, unset MINIO_IDENTITY_LDAP_SERVER_ADDR")
	}
	if temporary > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("MinIO's temporary credentials and console sessions (%d) are not imported; clients must request new ones", temporary))
	}
	if _, err := v.ReadSystem("config/site-replication/state.json"); !errors.Is(err, ErrNotFound) {
		r.Warnings = append(r.Warnings, "MinIO's site replication does not continue; see docs/guides/second-site.md")
	}
	return r, nil
}

func (c serverConfig) refusals(env map[string]string, keys Keys) []string {
	const defaultPassword = "minioadmin"
	refusals := c.identityRefusals()
	if env["MINIO_ETCD_ENDPOINTS"] != "" {
		refusals = append(refusals, "MINIO_ETCD_ENDPOINTS is set, so the identities in the volume may be outdated. Migrate from the running MinIO; see docs/guides/migrate-from-minio.md")
	}
	if c.uses("kms_kes", "endpoint") || c.uses("kms_vault", "endpoint") {
		refusals = append(refusals, "MinIO keeps its encryption keys in KES or Vault, which Partstore cannot use. Migrate from the running MinIO; see docs/guides/migrate-from-minio.md")
	}
	if override := env["MINIO_API_ROOT_ACCESS"]; c.rootDisabled() && (override == "" || switchedOff(override)) {
		refusals = append(refusals, "MinIO's root access is off, but the root key would work here. To accept that, set MINIO_API_ROOT_ACCESS=on")
	}
	if stored := c.value("credentials", "secret_key"); stored != "" && stored != defaultPassword && keys.RootPassword == defaultPassword {
		refusals = append(refusals, "MinIO's configuration has its own root password, so the default one is not allowed. Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD")
	}
	return refusals
}

func (c serverConfig) warnings(env map[string]string) (warnings []string) {
	if c.usesLDAP() {
		warnings = append(warnings, "MinIO is configured for LDAP, which is not supported. LDAP users, their keys and MinIO's own users are not imported")
	}
	if c.uses("identity_openid", "config_url") || c.uses("identity_openid", "jwks_url") {
		warnings = append(warnings, "MinIO's OpenID Connect providers, and the keys of their users, are not imported; see docs/reference/sts.md")
	}
	if c.uses("identity_plugin", "url") {
		warnings = append(warnings, "MinIO's identity plugin is not supported, so its users cannot sign in")
	}
	if origins := c.value("api", "cors_allow_origin"); origins != "" && origins != "*" && env["MINIO_API_CORS_ALLOW_ORIGIN"] == "" {
		warnings = append(warnings, fmt.Sprintf("MinIO allowed browser requests only from %.200q. To keep that limit, set MINIO_API_CORS_ALLOW_ORIGIN", origins))
	}
	for _, region := range []string{c.value("site", "region"), c.value("region", "name")} {
		if region != "" && env["MINIO_SITE_REGION"]+env["MINIO_REGION_NAME"]+env["MINIO_REGION"] == "" {
			warnings = append(warnings, fmt.Sprintf("MinIO's region was %.100q. To keep it, set MINIO_SITE_REGION", region))
			break
		}
	}
	for _, subsystem := range slices.Sorted(maps.Keys(c)) {
		kind, _, _ := strings.Cut(subsystem, "_")
		advice := map[string]string{"audit": "set PARTSTORE_ACCESS_LOG=all", "notify": `use "partctl target add"`}[kind]
		if advice != "" && c.hasEnabledTarget(subsystem) {
			warnings = append(warnings, fmt.Sprintf("MinIO's %.100q targets receive no more events; %s", subsystem, advice))
		}
	}
	return warnings
}

// hasEnabledTarget counts a named target without the setting "enable" as enabled, as MinIO does.
func (c serverConfig) hasEnabledTarget(subsystem string) bool {
	for _, target := range c[subsystem] {
		if len(target) > 0 && !switchedOff(target.value("enable")) {
			return true
		}
	}
	return false
}
