package clustersettings

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

var (
	label = regexp.MustCompile(`^[\w-]{1,64}$`)
	// baseDomain allows underscores, which names of containers have, and a port, which is ignored.
	baseDomain = regexp.MustCompile(`^(\*\.)?[\w-]{1,63}(\.[\w-]{1,63})*\.?(:\d{1,5})?$`)
)

func checkBaseDomains(v *Values) error {
	for _, domain := range v.BaseDomains {
		if !baseDomain.MatchString(domain) || front.IsIP(front.NormalHost(domain)) {
			return fmt.Errorf("invalid domain %.100q in base_domains; use names such as s3.example.com, with commas between them", domain)
		}
	}
	return nil
}

func checkCustomDomains(v *Values) error {
	var errs []error
	for _, domain := range v.CustomDomains {
		if !front.ValidDomain(strings.ToLower(domain)) {
			errs = append(errs, fmt.Errorf("invalid custom domain %.100q in custom_domains; use a name such as example.com", domain))
		}
	}
	return errors.Join(errs...)
}

func checkWebsiteDomains(v *Values) error {
	var errs []error
	for i, domain := range front.NewDomains(v.WebsiteDomains) {
		if written := v.WebsiteDomains[i]; !front.ValidDomain(domain) || strings.Contains(written, ":") {
			errs = append(errs, fmt.Errorf(
				"invalid domain %.100q in website_domains; use a name without a protocol or port, such as sites.example.com", written))
		}
	}
	return errors.Join(errs...)
}

// overlaps finds the custom domains below which no name can be bound, because each such name already means a bucket.
func overlaps(v *Values) (errs []error) {
	taken := front.NewDomains(slices.Concat(v.BaseDomains, v.WebsiteDomains))
	for _, custom := range front.NewDomains(v.CustomDomains) {
		if _, domain := taken.Split(custom); domain != "" {
			errs = append(errs, fmt.Errorf("%s in custom_domains overlaps %s in base_domains or website_domains, "+
				"so users could bind no name below it; use separate domains", custom, domain))
		}
	}
	return errs
}

func checkRegion(v *Values) error { return checkLabel("s3_region", v.S3Region, "eu-west-1") }

func checkZone(v *Values) error { return checkLabel("qingstor_zone", v.QingStorZone, "pek3a") }

func checkLabel(key, value, example string) error {
	if !label.MatchString(value) {
		return fmt.Errorf("invalid %s %.100q: use up to 64 letters, digits, hyphens and underscores, such as %s", key, value, example)
	}
	return nil
}

func checkOrigins(v *Values) error {
	if err := CheckCORSOrigins(v.CORSOrigins); err != nil {
		return fmt.Errorf("cors_origins: %w", err)
	}
	return nil
}

func checkNewOrigins(v *Values) error { return CheckNewCORSOrigins(v.CORSOrigins) }

func checkSignatureV2(v *Values) error { return checkOnOrOff("s3_signature_v2", v.S3SignatureV2) }

func checkRebalance(v *Values) error { return checkOnOrOff("rebalance", v.Rebalance) }

func checkOnOrOff(key, value string) error {
	if value != "on" && value != "off" {
		return fmt.Errorf("%s must be on or off, not %.64q", key, value)
	}
	return nil
}

func checkACLHeaders(v *Values) error {
	if !slices.Contains([]string{"refuse", "ignore", "enable"}, v.S3ACLHeaders) {
		return fmt.Errorf("s3_acl_headers: %.64q is not refuse, ignore or enable", v.S3ACLHeaders)
	}
	return nil
}

func checkMaxPutSize(v *Values) error {
	if v.S3MaxPutSize < 5<<30 || v.S3MaxPutSize > 5<<40 {
		return fmt.Errorf("s3_max_put_size: %d bytes is not between 5GiB and 5TiB", v.S3MaxPutSize)
	}
	return nil
}

func checkSmallPartLimit(v *Values) error {
	if v.SmallPartLimit < 1<<10 || v.SmallPartLimit > layout.SmallPartSize {
		return fmt.Errorf("small_part_limit must be between 1KiB and %dKiB, but is %d bytes", layout.SmallPartSize>>10, v.SmallPartLimit)
	}
	return nil
}

func checkQueueTimeout(v *Values) error {
	if v.QueueTimeout < 0 || v.QueueTimeout > shares.MaxQueued {
		return fmt.Errorf("queue_timeout %s must be above 0 and at most %s", v.QueueTimeout, shares.MaxQueued)
	}
	return nil
}

func checkUploadIdle(v *Values) error {
	if v.MaxUploadIdle != 0 && v.MaxUploadIdle < time.Second {
		return fmt.Errorf("max_upload_idle %s must be at least 1s", v.MaxUploadIdle)
	}
	return nil
}

func checkBackupInterval(v *Values) error {
	if v.BackupInterval < time.Second {
		return fmt.Errorf("backup_interval %s is shorter than 1s", v.BackupInterval)
	}
	return nil
}

func checkBackupKeep(v *Values) error {
	if v.BackupKeep < 1 {
		return fmt.Errorf("backup_keep must be at least 1, not %d", v.BackupKeep)
	}
	return nil
}
