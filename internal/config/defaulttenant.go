package config

import "github.com/quorate/quorate"

func checkDefaultTenantName(name string) error {
	if name == "" {
		return nil
	}
	return quorate.ValidateTenantName(name)
}
