"""Price sources as configuration: presets, custom sources, conversions and the rules for prices."""
