"""Support for data and programs of earlier releases. All knowledge of old formats lives here.

Events and resolved scenarios of the first release are valid as they are and need no conversion.
"""
