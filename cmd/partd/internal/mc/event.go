package mc

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

var eventNames = map[string][]types.Event{
	"put":     {"s3:ObjectCreated:*"},
	"delete":  {"s3:ObjectRemoved:*"},
	"get":     {"s3:ObjectAccessed:*"},
	"replica": {"s3:Replication:*"},
	"ilm":     {"s3:ObjectRestore:*", "s3:ObjectTransition:*"},
}

// eventRule is a notification rule of any of the three kinds.
type eventRule struct {
	arn    string
	events []types.Event
	filter *types.NotificationConfigurationFilter
}

func eventAdd(s *session, flags flagSet) action {
	names, prefix, suffix := flags.string("event events", "put,delete,get"), flags.string("prefix", ""), flags.string("suffix", "")
	flags.bool("ignore-existing p") // adding a rule again always succeeds
	return func(ctx context.Context, operands []string) error {
		l, err := s.locateBucket(operands[0], false)
		if err != nil {
			return err
		}
		rule, err := newEventRule(operands[1], *names, *prefix, *suffix)
		if err != nil {
			return err
		}
		if err := l.addEventRule(ctx, rule); err != nil {
			return l.failed("add a notification rule to", err)
		}
		s.printf(fields{"arn": rule.arn, "event": strings.Split(*names, ","), "prefix": *prefix, "suffix": *suffix}, "Successfully added %s", rule.arn)
		return nil
	}
}

func newEventRule(arn, names, prefix, suffix string) (eventRule, error) {
	rule := eventRule{arn: arn}
	for name := range strings.SplitSeq(names, ",") {
		if eventNames[name] == nil {
			return rule, fmt.Errorf("unsupported event %q; use put, delete, get, replica or ilm", name)
		}
		rule.events = append(rule.events, eventNames[name]...)
	}
	var filters []types.FilterRule
	if prefix != "" {
		filters = append(filters, types.FilterRule{Name: types.FilterRuleNamePrefix, Value: &prefix})
	}
	if suffix != "" {
		filters = append(filters, types.FilterRule{Name: types.FilterRuleNameSuffix, Value: &suffix})
	}
	if filters != nil {
		rule.filter = &types.NotificationConfigurationFilter{Key: &types.S3KeyFilter{FilterRules: filters}}
	}
	return rule, nil
}

// terms returns what the rule means, in a form that can be compared.
func (r eventRule) terms() []string {
	terms := []string{r.arn}
	for _, event := range r.events {
		terms = append(terms, string(event))
	}
	if r.filter != nil && r.filter.Key != nil {
		for _, f := range r.filter.Key.FilterRules {
			terms = append(terms, strings.ToLower(string(f.Name))+"="+aws.ToString(f.Value))
		}
	}
	slices.Sort(terms)
	return slices.Compact(terms)
}

// addEventRule adds a rule to those of the bucket, unless it is one of them.
func (l location) addEventRule(ctx context.Context, rule eventRule) error {
	old, err := l.GetBucketNotificationConfiguration(ctx, &s3.GetBucketNotificationConfigurationInput{Bucket: new(l.bucket())})
	if err != nil {
		return err
	}
	all := types.NotificationConfiguration{
		QueueConfigurations: old.QueueConfigurations, TopicConfigurations: old.TopicConfigurations,
		LambdaFunctionConfigurations: old.LambdaFunctionConfigurations, EventBridgeConfiguration: old.EventBridgeConfiguration,
	}
	var existing []eventRule
	for _, c := range all.QueueConfigurations {
		existing = append(existing, eventRule{aws.ToString(c.QueueArn), c.Events, c.Filter})
	}
	for _, c := range all.TopicConfigurations {
		existing = append(existing, eventRule{aws.ToString(c.TopicArn), c.Events, c.Filter})
	}
	for _, c := range all.LambdaFunctionConfigurations {
		existing = append(existing, eventRule{aws.ToString(c.LambdaFunctionArn), c.Events, c.Filter})
	}
	if slices.ContainsFunc(existing, func(r eventRule) bool { return slices.Equal(r.terms(), rule.terms()) }) {
		return nil
	}
	service := ""
	if parts := strings.Split(rule.arn, ":"); len(parts) >= 6 && parts[0] == "arn" {
		service = parts[2]
	}
	switch service {
	case "sqs":
		all.QueueConfigurations = append(all.QueueConfigurations, types.QueueConfiguration{QueueArn: &rule.arn, Events: rule.events, Filter: rule.filter})
	case "sns":
		all.TopicConfigurations = append(all.TopicConfigurations, types.TopicConfiguration{TopicArn: &rule.arn, Events: rule.events, Filter: rule.filter})
	case "lambda":
		all.LambdaFunctionConfigurations = append(all.LambdaFunctionConfigurations,
			types.LambdaFunctionConfiguration{LambdaFunctionArn: &rule.arn, Events: rule.events, Filter: rule.filter})
	default:
		return fmt.Errorf("%q is not an ARN such as arn:minio:sqs::TARGET:webhook", rule.arn)
	}
	_, err = l.PutBucketNotificationConfiguration(ctx, &s3.PutBucketNotificationConfigurationInput{Bucket: new(l.bucket()), NotificationConfiguration: &all})
	return err
}
