"""Makes releases of till_bot.py."""
import pathlib

TILL = pathlib.Path(__file__).with_name("till_bot.py")


def release_of_till(directory, name="till", factor=1, options="{}", form="{}"):
    """`options` are those of the bot and `form` those of its kind, as Python source."""
    file = directory / f"{name}.py"
    file.write_text(TILL.read_text().replace('"till", 1, {}, {}', f'"{name}", {factor}, {options}, {form}'))
    return file
